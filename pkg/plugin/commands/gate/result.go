// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/triage"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// Kind says how the crashes of the new version relate to the crashes of earlier versions.
type Kind string

const (
	// New means that earlier versions did not have these crashes.
	New Kind = "New"
	// Unclear means that the crashes can be new or known; see Crash.Reason.
	Unclear Kind = "Unclear"
	// Worse means that earlier versions had these crashes, but much less often.
	Worse Kind = "Worse"
	// Known means that earlier versions had these crashes.
	Known Kind = "Known"
)

var severity = map[Kind]int{New: 3, Unclear: 2, Worse: 1, Known: 0}

// Result describes the crashes of the version that is being rolled out.
type Result struct {
	// Workload has the form deployment/checkout.
	Workload string `json:"workload"`
	// Version and Revision identify the version that is being rolled out.
	Version  string `json:"version"`
	Revision string `json:"revision"`
	// DisplayName is the name of that version in all texts.
	DisplayName string `json:"displayName"`
	// Change is the rollout with which the first of Crashes began, or else the current rollout.
	Change *v1alpha1.VersionChange `json:"change"`
	// Advice is status.workload.advice of the group of the first of Crashes.
	Advice string `json:"advice,omitempty"`
	// Message is the sentence that the command prints.
	Message string `json:"message"`
	// Pods is the number of pods of the version.
	Pods int `json:"pods"`
	// Since is the time since when crashes count.
	Since metav1.Time `json:"since"`
	// Crashes contains an element for each crash group, new ones first.
	Crashes []Crash `json:"crashes"`
	// Loops contains the containers that are in a crash loop.
	Loops []Loop `json:"loops,omitempty"`
	// Ungrouped is the number of further crashes that cannot be compared: containers that a signal
	// has ended without a record, and pods with records that have no group.
	Ungrouped int `json:"ungrouped,omitempty"`
	// Ignored is the number of failed containers that do not count. They have only an exit code, or
	// neither a record nor a signal that dumps core.
	Ignored int `json:"ignored,omitempty"`
	// DuringStop is the number of uncaught errors in pods that were being deleted. They pass.
	DuringStop int `json:"duringStop,omitempty"`
	// NotStarted is true if the pods could be read, and none has ever started all its containers.
	NotStarted bool `json:"notStarted,omitempty"`
	// NotStartedReason says why, if that decides the exit code and is known. It can have two lines.
	NotStartedReason string `json:"notStartedReason,omitempty"`
	// StuckPods are the failing pods of a StatefulSet that get the version only by a deletion.
	StuckPods []string `json:"stuckPods,omitempty"`

	// unreadyPod is the pod that NotStartedReason describes.
	unreadyPod string
	// doubt and unread are from the check.
	doubt, unread string
}

// Crash describes the crashes of the version in a crash group.
type Crash struct {
	Kind Kind `json:"kind"`
	// Group is the name of the crash group.
	Group      string `json:"group"`
	Program    string `json:"program,omitempty"`
	SignalName string `json:"signalName,omitempty"`
	Error      string `json:"error,omitempty"`
	CrashedIn  string `json:"crashedIn,omitempty"`
	// Title is Error with what else is known, such as a failed probe or the class of the error.
	Title string `json:"title,omitempty"`
	// Pods is the number of pods of the version with these crashes. It is 0 if unknown.
	Pods int `json:"pods,omitempty"`
	// Count is the number of their crashes since Result.Since. It is 0 for a crash loop that has no
	// known crash in that time.
	Count int64 `json:"count"`
	// CountIsMinimum is true if there can be more: repeats wait on a node, or their times are
	// unknown. Pods is then a minimum too.
	CountIsMinimum bool `json:"countIsMinimum,omitempty"`
	// FirstTime is the time of the first crash in any version, and FirstVersion that version, if it
	// is another one.
	FirstTime    metav1.Time `json:"firstTime"`
	FirstVersion string      `json:"firstVersion,omitempty"`
	// ObservedTime is the time since when the crash would have been recorded. It is nil if unknown.
	ObservedTime *metav1.Time `json:"observedTime,omitempty"`
	// Reason says why the kind is Unclear.
	Reason string `json:"reason,omitempty"`

	rated     int64 // the number of crashes that decides whether the kind is Worse
	named     bool
	cause     string // the result of explain.ShortTitle
	exit      bool   // the containers ended without a core
	firstSeen string
	// onlyLoopIsNew is true if earlier versions had the crash, but no provable loop.
	onlyLoopIsNew bool
}

// exitCode returns the exit code of the command.
func (r *Result) exitCode(failIfWorse bool) int {
	switch {
	case r.has(New), failIfWorse && r.has(Worse):
		return cli.ExitNewCrash
	case r.has(Unclear), r.Ungrouped > 0, len(loopsOf(r.Loops, "")) > 0:
		return cli.ExitOther
	case r.NotStarted, r.StuckPods != nil:
		return cli.ExitNotFound
	}
	return 0
}

// has reports whether the version has crashes of one of the kinds.
func (r *Result) has(kinds ...Kind) bool {
	return slices.ContainsFunc(r.Crashes, func(c Crash) bool { return slices.Contains(kinds, c.Kind) })
}

// sentence describes the result for users. watched is the time for which the pods are known to have
// run. It contains data of the crashed process.
func (r *Result) sentence(watched time.Duration) string {
	switch unrecorded := loopsOf(r.Loops, ""); {
	case len(unrecorded) > 0 && !r.has(New, Unclear):
		l := unrecorded[0]
		return fmt.Sprintf("container %s of pod %s is in a crash loop (%d failures, exit code %d), "+
			"which cannot be compared with earlier crashes because it has no record", l.Container, l.Pod, l.Failures, l.ExitCode)
	case r.Ungrouped > 0 && !r.has(New, Unclear):
		return words.Count(r.Ungrouped, "crash") + " of new pods cannot be compared with earlier crashes, because the record or its group is missing"
	case r.NotStarted && !r.has(New, Unclear, Worse):
		return "no new pod of " + r.Workload + " has started all its containers"
	case r.StuckPods != nil && !r.has(New, Unclear, Worse):
		return r.notReached()
	case len(r.Crashes) == 0 && r.doubt != "":
		return r.Workload + " passes, but " + r.doubt
	case len(r.Crashes) == 0:
		return fmt.Sprintf("no crash in %s with %s of %s", duration.Words(watched), words.Count(r.Pods, "new pod"), r.Workload)
	}
	c := r.Crashes[0]
	s := r.subject(&c) + " " + c.where()
	switch c.Kind {
	case New:
		s += ", " + c.firstSeen + c.history()
	case Unclear:
		s += ", which cannot be compared with earlier crashes because " + c.Reason
	case Worse:
		s = "no new crash, but " + s + " much more often than earlier versions"
	case Known:
		s = "no new crash, but " + s + ", " + c.firstSeen
		if c.FirstVersion == "" {
			s += ", which has run for more than a day"
		}
	}
	if more := r.count(c.Kind) - 1; more > 0 {
		s += fmt.Sprintf(" (and %s)", words.Count(more, "more crash group"))
	}
	return s
}

// notReached returns the sentence about StuckPods.
func (r *Result) notReached() string {
	return "the applied version of " + r.Workload + " has not reached " + strings.Join(r.StuckPods, ", ")
}

func (r *Result) count(kind Kind) (n int) {
	for _, c := range r.Crashes {
		if c.Kind == kind {
			n++
		}
	}
	return n
}

// subject returns the pods that crash, with the verb.
func (r *Result) subject(c *Crash) string {
	verb := "crash"
	if c.Pods == 1 {
		verb = "crashes"
	}
	switch {
	case c.Pods == 0:
		return "new pods crash"
	case c.Pods > r.Pods: // some were replaced
		return words.Count(c.Pods, "new pod") + " " + verb
	}
	return fmt.Sprintf("%d of %s %s", c.Pods, words.Count(r.Pods, "new pod"), verb)
}

// where returns the function that crashed, or else its address or the program.
func (c *Crash) where() string {
	switch {
	case c.exit && c.Title != c.Error: // it can be a sentence, such as "liveness probe failed"
		return "(" + c.Title + cli.Enclose("; ", c.CrashedIn, "") + ")"
	case c.exit:
		return "with " + c.Error + cli.Enclose(" in ", c.CrashedIn, "")
	case c.named:
		return "in " + c.CrashedIn
	case c.CrashedIn != "":
		return "with " + c.SignalName + " at " + c.CrashedIn
	}
	return "with " + c.SignalName + " in " + c.Program + " without a stack trace"
}

// history describes the observed time before the first crash.
func (c *Crash) history() string {
	if c.onlyLoopIsNew {
		return ", but the crash loop is new"
	}
	if c.ObservedTime == nil {
		return "; earlier crashes may be unknown"
	}
	observed := duration.Words(c.FirstTime.Sub(c.ObservedTime.Time))
	return "; nodes saw no such crash in the " + observed + " before that"
}

// maxCauses limits the new groups for which the cause is printed.
const maxCauses = 3

func printResult(w io.Writer, r *Result, scope string) {
	fmt.Fprintln(w, cli.Line(r.Message)+withHint(r.NotStartedReason, r.unreadyPod, scope))
	if slices.ContainsFunc(r.Crashes, func(c Crash) bool { return c.Reason == crashversion.DoubtUnnamed }) {
		fmt.Fprintln(w, "To compare stripped programs, specify each build with --symbol-path, or set DEBUGINFOD_URLS.")
	}
	if r.has(New, Unclear, Worse) {
		for _, c := range r.Crashes[:min(max(r.count(New), 1), maxCauses)] {
			fmt.Fprintln(w, "Cause: "+cli.Line(c.cause))
		}
		fmt.Fprintf(w, "For details, run kubectl coredump info group/%s %s\n", cli.Line(r.Crashes[0].Group), scope)
	} else if unrecorded := loopsOf(r.Loops, ""); len(unrecorded) > 0 {
		fmt.Fprintf(w, "For details, run kubectl coredump info %s %s\n", cli.Line(unrecorded[0].Pod), scope)
	}
	if r.StuckPods != nil && r.exitCode(false) == cli.ExitNotFound { // the change is not the cause
		fmt.Fprintln(w, cli.Line(triage.DescribeStuck(r.StuckPods, scope)))
	} else if c := r.Change; r.exitCode(true) != 0 {
		fmt.Fprint(w, cli.Enclose("", cli.Change(explain.DescribeChange(c)), "\n"))
		fmt.Fprint(w, cli.Enclose("Commit: ", c.CommitURL, "\n"))
		fmt.Fprint(w, cli.Enclose("", cli.Line(r.Advice), "\n"))
	}
}
