// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/util/bytesize"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/safetext"
)

// HeapTools returns a sentence with the programs that open a heap dump, or "" for other formats.
func HeapTools(c v1alpha1.Capture) string {
	switch c.Format {
	case v1alpha1.FormatHPROF:
		return "Open the heap dump with VisualVM or Eclipse Memory Analyzer."
	case v1alpha1.FormatHeapSnapshot:
		return "Open the heap dump in the panel Memory of Chrome DevTools."
	}
	return ""
}

// IsHeapDumpOf reports whether a dump is a heap dump from the run of a crash, or of its repeats.
func IsHeapDumpOf(dump *v1alpha1.CoreDumpSpec, c *v1alpha1.PodCrash) bool {
	return dump.DumpKind() == v1alpha1.KindHeapDump && isFromRun(dump, c)
}

// isFromRun reports whether a dump was written during the run of a crash, or of its repeats. The
// times decide, because release 0.4.0 has stored some dumps with the ID of the previous run.
func isFromRun(dump *v1alpha1.CoreDumpSpec, c *v1alpha1.PodCrash) bool {
	written := dump.Process.Time.Time
	sameID := dump.ContainerID != "" && dump.ContainerID == c.Spec.ContainerID
	switch exit := c.Spec.Process.Exit; {
	case dump.PodUID != c.Spec.PodUID, dump.ContainerName != c.Spec.ContainerName:
		return false
	case written.After(c.LastTime()):
		return false
	case exit == nil, exit.StartTime == nil, written.Equal(exit.StartTime.Time): // times are whole seconds
		return sameID
	default:
		return written.After(exit.StartTime.Time)
	}
}

// DownloadHeapDump returns the command that downloads a heap dump. It returns the zero value for
// other kinds, and if the file is not kept.
func DownloadHeapDump(d *v1alpha1.PodCrash) Command {
	state := d.Status.Core.State
	if d.Spec.DumpKind() != v1alpha1.KindHeapDump || state == v1alpha1.CoreMissing || !IsCrashName(d.Namespace, d.Name) {
		return Command{}
	}
	c := Command{"To download the heap dump", "download " + d.Name}
	if state == v1alpha1.CorePending {
		c.Arguments += " --wait"
	}
	return c
}

// HeapRuntime is a runtime that can write a heap dump when its heap is full.
type HeapRuntime struct {
	program, flag, pathFlag string
	// full matches the reason of a crash with a full heap, or a line of its log.
	full *regexp.Regexp
	// wrote is what the runtime logs about a heap dump.
	wrote string
}

var (
	javaHeap = &HeapRuntime{
		program: "java", flag: "-XX:+HeapDumpOnOutOfMemoryError", pathFlag: "-XX:HeapDumpPath", wrote: "Dumping heap to ",
		full: regexp.MustCompile(`^Java heap is full|java\.lang\.OutOfMemoryError: (Java heap space|GC overhead)`),
	}
	nodeHeap = &HeapRuntime{
		program: "node", flag: "--heapsnapshot-near-heap-limit=1", pathFlag: "--diagnostic-dir", wrote: "Wrote snapshot to ",
		full: regexp.MustCompile(`^JavaScript heap is full|FATAL ERROR: .*JavaScript heap out of memory`),
	}
)

// FullHeap returns the runtime of a crash, or nil unless the heap of Java or JavaScript was full.
// log is the log of the crash, and can be empty.
func FullHeap(c *v1alpha1.PodCrash, log []byte) *HeapRuntime {
	const javaError = "java.lang.OutOfMemoryError"
	evidence := crash.Reason(c) + "\n" + string(log)
	// Only the message of that error can name another limit, such as the number of threads.
	withoutMessage := c.Status.Summary != nil && c.Status.Summary.Code == javaError && !strings.Contains(string(log), javaError+": ")
	switch {
	case withoutMessage, javaHeap.full.MatchString(evidence):
		return javaHeap
	case nodeHeap.full.MatchString(evidence):
		return nodeHeap
	}
	return nil
}

// Advice returns sentences that say how to get a heap dump. It recommends no setting that the log
// or the pod of the crash shows. pod is nil if it is unknown.
func (h *HeapRuntime) Advice(log []byte, pod *corev1.Pod) []string {
	const annotation = coredump.CollectVolumeAnnotation
	const nameVolume = "Name that volume in the pod annotation " + annotation + ". Nodes need capture.collectVolumes=true."
	wrote := strings.Contains(string(log), h.wrote)
	switch {
	case pod != nil && pod.Annotations[annotation] != "":
		pending := "No heap dump from the volume " + safetext.Quote(pod.Annotations[annotation], 64) + " was found so far."
		if wrote {
			return []string{pending + " The node collects only finished files directly in that volume."}
		}
		return []string{pending + " If none follows, check that " + h.program + " has " + h.flag + ", and that " + h.pathFlag + " is there."}
	case !wrote:
		return []string{"For a heap dump, run " + h.program + " with " + h.flag + " " + h.pathFlag + "=/dumps, and mount an emptyDir there.", nameVolume}
	case pod == nil:
		return []string{"No heap dump was found so far. The node collects it only from the emptyDir in the pod annotation " + annotation + "."}
	}
	return []string{"To keep the heap dump, mount an emptyDir at its directory.", nameVolume}
}

// VolumeProblem quotes the newest Event of a pod that says why the node has left a dump in its
// volume, or returns "".
func VolumeProblem(events []corev1.Event) string {
	problem := newestMessage(events, func(e corev1.Event) bool {
		invalid := e.Reason == coredump.InvalidSettingReason && strings.Contains(e.Message, coredump.CollectVolumeAnnotation)
		isFile := strings.HasPrefix(e.Message, string(v1alpha1.KindFile)+" ")
		return invalid || e.Reason == coredump.FileRefusedReason && !isFile
	})
	if problem == "" {
		return ""
	}
	return "No heap dump of this crash was found. An Event of the pod says: " + problem
}

// newestMessage returns the escaped message of the newest wanted Event, or "".
func newestMessage(events []corev1.Event, wanted func(corev1.Event) bool) string {
	events = slices.DeleteFunc(slices.Clone(events), func(e corev1.Event) bool { return !wanted(e) })
	if len(events) == 0 {
		return ""
	}
	newest := slices.MaxFunc(events, func(a, b corev1.Event) int { return a.EventTime.Compare(b.EventTime.Time) })
	return safetext.Line(newest.Message, 1024)
}

// CanFollowFullHeap reports whether a crash is a kill that a full heap can cause. The program can
// stop answering its probes, or need too much memory for its heap dump.
func CanFollowFullHeap(c *v1alpha1.PodCrash) bool {
	exit := c.Spec.Process.Exit
	return exit != nil && (exit.Ending.ByKubelet() || isOOMKill(c))
}

// SetHeapDump adds a heap dump of the workload to the explanation of a crash.
func (e *Explanation) SetHeapDump(dump, c *v1alpha1.PodCrash, now time.Time) {
	e.HeapDump = DownloadHeapDump(dump)
	e.Notes = append(e.Notes, nonEmpty(truncatedHeapNote(dump))...)
	switch before := c.LastTime().Sub(dump.LastTime()); {
	case e.HeapDump == Command{}:
	case !IsHeapDumpOf(&dump.Spec, c):
		e.HeapDump.Purpose = "To download the newest heap dump of the workload, from " + duration.Words(now.Sub(dump.LastTime())) + " ago"
	case before >= time.Minute:
		e.HeapDump.Purpose += " from " + duration.Words(before) + " before the crash"
	}
}

// truncatedHeapNote returns a sentence if a record is a truncated heap dump, or "".
func truncatedHeapNote(d *v1alpha1.PodCrash) string {
	if s := d.Status.Core; d.Spec.DumpKind() == v1alpha1.KindHeapDump && s.State == v1alpha1.CoreStored && s.Message != "" {
		return "The heap dump is truncated: " + s.Message + "."
	}
	return ""
}

// ofHeapDump explains a heap dump itself.
func ofHeapDump(d *v1alpha1.PodCrash) Explanation {
	state := cmp.Or(missingCore(d.Status.Core), bytesize.Format(d.Status.Core.Size))
	e := Explanation{
		Subject: d.Workload(), Title: Title(d), Notes: nonEmpty("file: "+state, truncatedHeapNote(d)),
		Advice: nonEmpty(HeapTools(d.Spec.Capture)), HeapDump: DownloadHeapDump(d),
	}
	e.Heading, e.Location = crashHeading(d)
	return e
}
