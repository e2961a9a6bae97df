// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"cmp"
	"fmt"
	"path"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/eventtext"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/util/bytesize"
	"example.io/coredump/pkg/util/safetext"
)

// reportedCalls is the number of functions in an Event.
const reportedCalls = 3

// maxCalls is the maximum length of the functions in an Event, in bytes.
const maxCalls = 400

// maxNote is the maximum length of the note of an Event, in bytes. kube-apiserver accepts 1024
// (NoteLengthLimit in pkg/apis/core/validation/events.go of Kubernetes).
const maxNote = 1000

// describe describes the crash, for example "null pointer in parse (http.c:212), called from main
// (server.c:9) (container app)". If the functions are unknown, it contains the executable instead.
// The description of a snapshot begins with its hang.
func describe(c *publish.Crash) string {
	switch f := c.CoreDump().Spec.Capture; {
	case f.Volume != "":
		return safetext.Line(f.File, 128) + " in the volume " + f.Volume
	case f.Format.Kind() != v1alpha1.KindCore:
		return safetext.Line(path.Base(f.File), 128) + " in the dump directory"
	}
	place := safetext.Line(cmp.Or(c.Meta.Exe, "a process"), 128)
	if calls := c.Calls(reportedCalls); calls != "" {
		place = safetext.Line(calls, maxCalls)
	}
	record := c.PodCrash()
	s := cmp.Or(crash.Reason(record), c.SignalName(), "Crash") + " in " + place
	if summary := record.Status.Summary; c.LogTrace != nil && summary != nil {
		s = safetext.Line(summary.Text, maxCalls)
	}
	if c.Meta.Snapshot {
		s = "Snapshot of " + safetext.Line(cmp.Or(c.Meta.Exe, "a process"), 128)
		if hang := crash.FormatHang(c.Trace); hang != "" {
			s = hang + ". " + s
		}
	}
	if c.Container.Verified && c.Container.Container != "" {
		s += " (container " + safetext.Line(c.Container.Container, 63) + ")"
	}
	if remark := record.Spec.Process.Remark(); remark != "" {
		s = "No crash (" + remark + "): " + s
	}
	return s
}

// kindOf returns "core dump", "heap dump" or "file".
func kindOf(c *publish.Crash) string {
	if kind := c.CoreDump().Spec.DumpKind(); kind != v1alpha1.KindCore {
		return string(kind)
	}
	return eventtext.Core + " dump"
}

// fileRefused returns the note of the Event CoreDumpFileRefused. The plugin reads the kind of the
// dump at its beginning, and the words "reached its hourly limit".
func fileRefused(c *publish.Crash, replaceable bool) string {
	stays := "It stays there, and is lost when its pod ends."
	if c.Meta.Collected.Format == string(v1alpha1.FormatHPROF) {
		stays += " It blocks the next heap dump of the JVM with this name."
	}
	next := "Remove it, or touch it to try again."
	switch {
	case replaceable:
		next = "While the pod runs, the node tries again, but can remove the file if it also refuses the dump of a later run. " +
			"Rename the file to prevent that."
	case c.Meta.Collected.Spare && c.Suppressed().IsHourly():
		next = "While the pod runs, the node tries again. " +
			"Retries get only half of that limit, as does collect-files while the container runs."
	case c.Suppressed().RetryAfter() > 0:
		next = "While the pod runs, the node tries again."
	}
	return note(kindOf(c)+" "+describe(c)+" is not collected: "+c.Suppressed().FileText()+".", stays, next)
}

// captured returns the note of the Event CoreDumpCaptured.
func captured(c *publish.Crash) string {
	s := fmt.Sprintf("%s: %s of %s captured", describe(c), kindOf(c), bytesize.Phrase(c.Outcome.Size))
	if c.Name() == "" {
		return note(s)
	}
	s += " as " + safetext.Line(c.Name(), 400) + ", available after upload."
	if c.Meta.Collected != nil {
		s += " Collected files are stored and removed from the volume."
	}
	nodeHasAPart := c.Outcome.Stored || c.Outcome.Truncated != ""
	if copied := c.Copy != nil && c.Copy.Reason == ""; copied && nodeHasAPart {
		s += " The copy in the container is truncated."
	}
	download := "To get it: " + downloadCommand(c.Container.Namespace, c.Name())
	if whole := note(s, showCommand(c), download); strings.HasSuffix(whole, download) {
		return whole
	}
	return note(s, download)
}

// showCommand returns a sentence with the command that shows the newest crash of the pod, or "" if
// the pod is unknown. It does not name the crash, because repeats share the PodCrash of the first
// one.
func showCommand(c *publish.Crash) string {
	if c.Name() == "" || c.Meta.Collected != nil || c.CoreDump().Spec.DumpKind() != v1alpha1.KindCore {
		return ""
	}
	what := "crash"
	if c.Meta.Snapshot {
		what = "snapshot"
	}
	return fmt.Sprintf("`kubectl coredump info %s -n %s` shows the %s.", safetext.Line(c.Container.Pod, maxNote), safetext.Line(c.Container.Namespace, 63), what)
}

// downloadCommand returns a command that works without the plugin. kube-apiserver ends requests
// after a minute, except those to proxy.
func downloadCommand(namespace, name string) string {
	return fmt.Sprintf("kubectl get --raw /apis/coredump.example.io/v1alpha1/namespaces/%s/coredumps/%s/proxy > coredump.tar.gz",
		safetext.Line(namespace, 63), safetext.Line(name, 400))
}

// truncated returns the note of the Event CoreDumpTruncated.
func truncated(c *publish.Crash) string {
	o := c.Outcome
	s := fmt.Sprintf("%s: %s truncated: %s", describe(c), kindOf(c), o.Truncated.Text())
	if o.PromisedSize > 0 {
		s += fmt.Sprintf("; kept %s of %s", bytesize.Phrase(o.Size), bytesize.Phrase(o.PromisedSize))
	}
	if c.Name() == "" {
		return note(s)
	}
	return note(s+".", "Dump: "+safetext.Line(c.Name(), 400)+".", showCommand(c))
}

// suppressed returns the note of the Event CoreDumpSuppressed. It omits the counts of the workload
// if their start is unknown.
func suppressed(c *publish.Crash, counts admission.Counts) string {
	s := fmt.Sprintf("%s: no %s kept: %s", describe(c), kindOf(c), c.WhySuppressed())
	total := ""
	if !counts.Since.IsZero() && c.Suppressed() != spool.ReasonUlimit { // the counts omit such crashes
		total = fmt.Sprintf("Since %s, this node captured %d and suppressed %d dumps of this workload.",
			counts.Since.UTC().Format("15:04 UTC"), counts.Kept+counts.Unanswered, counts.Suppressed)
	}
	return note(s+".", total, showCommand(c))
}

// emptyCore returns the note of the Event CoreDumpSuppressed for a core file. It has the time,
// because a restarted node handler can find an old file again.
func emptyCore(file string, written time.Time) string {
	return note(eventtext.NoCoreKept+"the core is empty, and the node's disk may be full.",
		fmt.Sprintf("The file is %s, from %s.", safetext.Line(file, 128), written.UTC().Format("2006-01-02 15:04 UTC")))
}

// removedCore is the note of the Event CoreDumpSuppressed for Reporter.LoopCoreRemoved.
const removedCore = eventtext.NoCoreKept + "earlier cores of this program fill the node's disk. " +
	"They wait for their upload, and the node removes new ones until there is space."

// copyFailed returns the note of the Event CoreDumpCopyFailed.
func copyFailed(c *publish.Crash, problem string) string {
	return note(describe(c) + ": failed to copy the core dump into the container: " + problem)
}

// invalidSettingNote returns the note of the Event CoreDumpInvalidSetting.
func invalidSettingNote(s *admission.InvalidSetting) string {
	return note("Invalid setting " + s.Key + " of the " + s.Where + ": " + s.Problem)
}

// note joins sentences. It omits empty ones, and those that exceed maxNote.
func note(first string, more ...string) string {
	s := safetext.Line(first, maxNote)
	for _, m := range more {
		if m != "" && len(s)+1+len(m) <= maxNote {
			s += " " + m
		}
	}
	return s
}
