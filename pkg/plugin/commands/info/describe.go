// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/bytesize"
	"example.io/coredump/pkg/util/words"
)

// describer writes sections with one field per line.
type describer struct {
	w   io.Writer
	app *cli.App
	now time.Time
}

func (d describer) section(title string) { fmt.Fprintf(d.w, "\n%s\n", title) }

// field writes a field unless its value is empty. Names and values can come from the crashed
// process.
func (d describer) field(name, value string) {
	if value != "" {
		fmt.Fprintf(d.w, "  %-13s %s\n", cli.Line(name)+":", cli.Line(value))
	}
}

// all writes the details of a crash and of its dump, if any.
func (d describer) all(r cluster.Record, e *explain.Explanation) {
	d.lines(r.Name)
	d.why(e)
	d.change(e)
	d.print(memorySection(e.Memory))
	d.pod(r.PodCrash)
	d.crash(r.PodCrash, d.now)
	if r.Dump != nil {
		d.core(r.Dump)
	}
	if len(r.Labels) > 0 {
		d.section("Labels of the pod")
		for _, k := range cli.SortedKeys(r.Labels) {
			fmt.Fprintf(d.w, "  %s=%s\n", cli.Line(k), cli.Line(r.Labels[k]))
		}
	}
	if _, err := storage.ParseName(r.Namespace, r.Name); err == nil { // an invalid name could contain shell commands
		d.commands(r.Namespace, r.Name, e)
	}
}

// why writes the first lines of --all. They have all lines of the log that say why.
func (d describer) why(e *explain.Explanation) {
	d.lines(e.Title+cli.Enclose(", ", e.SinceStart, ""), e.Hang)
	d.raw(e.Log.Lines())
	d.lines(e.Log.Note)
	d.lines(slices.Concat(e.Notes, e.History(), e.Advice)...)
	d.lines(cli.Enclose("symbols: ", e.Symbols, ""), cli.Enclose("core: ", e.Core, ""), e.Unread)
	d.print(timelineSection(e.Timeline))
}

// commands writes the next command, and those that show the log and the page of a crash or a group.
func (d describer) commands(namespace, name string, e *explain.Explanation) {
	d.print(logSection(e))
	fmt.Fprintln(d.w)
	if e.Next.Purpose != explain.MoreLog {
		d.lines(e.Next.Sentence(d.app.Scope(namespace)))
	}
	if len(e.Log.Text) > 0 {
		fmt.Fprintf(d.w, "To see more of the log, run kubectl coredump logs %s %s\n", name, d.app.Scope(namespace))
	}
	fmt.Fprintf(d.w, "To see it in the browser, run kubectl coredump ui %s %s\n", name, d.app.Scope(namespace))
	d.lines(e.Downloads(d.app.Scope(namespace))...)
}

func (d describer) pod(c *v1alpha1.PodCrash) {
	s := c.Spec
	d.section("Pod")
	d.field("Namespace", c.Namespace)
	d.field("Pod", s.PodName+cli.Enclose(" (UID ", s.PodUID, ")"))
	d.field("Container", s.ContainerName)
	d.field("Image", s.Image)
	if s.ImageID != s.Image {
		d.field("Image ID", s.ImageID)
	}
	if s.Owner != nil {
		d.field("Owner", s.Owner.Kind+" "+s.Owner.Name)
	}
	d.field("Workload", c.Status.Workload)
	d.field("Node", s.NodeName)
	d.field("Cluster", s.ClusterName)
	switch identity := s.Capture.Identity; identity {
	case v1alpha1.IdentityVerified:
		d.field("Identity", "verified by the kernel, and by the container runtime or the Kubernetes API")
	case v1alpha1.IdentityClaimed:
		d.field("Identity", "taken from the path of the core file, which another pod may have forged")
	default:
		d.field("Identity", string(identity))
	}
}

func (d describer) crash(c *v1alpha1.PodCrash, now time.Time) {
	p := c.Spec.Process
	d.section("Crash")
	d.field("Group", cli.Enclose(cluster.GroupPrefix, c.Status.Group, ""))
	for _, f := range explain.ExitFields(&p) {
		d.field(f[0], f[1])
	}
	if p.Exit == nil {
		d.field("Executable", p.Executable)
	}
	if p.Exit == nil && c.Status.Core.State == v1alpha1.CoreMissing {
		d.field("No core", c.Status.Core.Message)
	}
	d.field("Thread name", p.Comm)
	d.field("PID", number(p.PID)+cli.Enclose(" (on the node ", number(p.HostPID), ")"))
	if p.UID != nil {
		// A pod with its own user namespace (hostUsers: false) has another ID in its container.
		d.field("User ID", fmt.Sprintf("%d on the node", *p.UID))
	}
	d.field("Signal", strings.TrimSpace(p.SignalName+" "+cli.Enclose("(", number(int64(p.Signal)), ")")))
	if !p.Time.IsZero() {
		d.field("Time", fmt.Sprintf("%s (%s ago)", p.Time.UTC().Format(time.RFC3339), table.Age(p.Time.Time, now)))
	}
	if r := c.Status.Repeats; r != nil {
		d.field("Repeated", fmt.Sprintf("%s until %s (%s ago)",
			words.Count(r.Count, "time"), r.LastTime.UTC().Format(time.RFC3339), table.Age(r.LastTime.Time, now)))
	}
	if c.Status.Summary != nil {
		d.summary(c)
	}
}

// number returns "" for 0, which means that the value is unknown.
func number(n int64) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}

func (d describer) core(dump *v1alpha1.CoreDump) {
	s := dump.Status
	c := dump.Spec.Capture
	d.section("Dump")
	d.field("Size", inBytes(s.Size))
	d.field("Stored", inBytes(s.StoredSize)+cli.Enclose(", ", s.Codec, ""))
	if s.Truncated {
		full := ""
		if s.PromisedSize != 0 {
			full = inBytes(s.PromisedSize)
		}
		d.field("Truncated", "yes"+cli.Enclose(": ", s.TruncatedReason, "")+cli.Enclose("; full size ", full, ""))
	}
	if s.Snapshot != nil {
		d.field("Exact", exactText(s.Snapshot))
		d.field("Longest stop", cluster.Milliseconds(s.Snapshot.PauseMilliseconds))
	}
	d.field("SHA-256", s.SHA256)
	d.field("Captured by", capturedBy(c))
	d.field("Volume", c.Volume)
	d.field("File", c.File)
	d.field("Format", string(c.Format))
	if s.UploadTime != nil {
		d.field("Uploaded", s.UploadTime.UTC().Format(time.RFC3339))
	}
	if s.Context != nil {
		d.section("Crash context (included in archive downloads)")
		for _, f := range s.Context.Files {
			d.field(f.Name, inBytes(f.Size))
		}
	}
}

// exactText returns whether the memory of a snapshot is from one moment.
func exactText(s *v1alpha1.SnapshotStatus) string {
	switch {
	case s.Exact:
		return "yes"
	case s.OnlyPrivateExact:
		return "only private memory"
	}
	return "no"
}

// capturedBy returns the program that captured the dump, and its version.
func capturedBy(c v1alpha1.Capture) string {
	switch c.Mode {
	case v1alpha1.CapturePipe:
		return strings.TrimSpace("corepipe " + c.Handler)
	case v1alpha1.CaptureSocket, v1alpha1.CaptureFile:
		return strings.TrimSpace("nodehandler "+c.Handler) + " in mode " + string(c.Mode)
	}
	return c.Handler
}

// inBytes returns a size in short form and in bytes.
func inBytes(n int64) string {
	if n < 1024 {
		return bytesize.Phrase(n)
	}
	return fmt.Sprintf("%s (%d bytes)", bytesize.Format(n), n)
}
