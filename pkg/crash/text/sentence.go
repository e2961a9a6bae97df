// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package text describes crashes and hangs in words. The packages that find causes, hangs and
// signatures cannot import it, so another wording never changes their results.
package text

import (
	"cmp"
	"fmt"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/util/safetext"
)

// textCalls is the number of functions in CrashSummary.Text.
const textCalls = 2

// Sentence describes a crash in a sentence that begins with the error, for example "null pointer in
// parse (http.c:212), called from main (server.c:9)". signal is the name of the signal that ended
// the process. Unlike the stored text, the result follows today's rules and symbols that were added
// later. It is the stored text for a snapshot, and if no function has a name.
func Sentence(signal string, s *v1alpha1.CrashSummary) string {
	if s == nil {
		return ""
	}
	c := cause.Of(s)
	if c.Bystander() {
		return reason(signal, c)
	}
	if place := Place(c, textCalls); place != "" && c.Kind(signal) != "" {
		return reason(signal, c) + " in " + place
	}
	return Titled(s)
}

// Stored returns the text for the rest of a summary. It returns "" if the core has no threads.
func Stored(info corefile.CrashInfo, s *v1alpha1.CrashSummary) string {
	switch {
	case info.Signal == 0 && info.Threads == 0:
		return ""
	case info.Signal == 0 && info.Threads == 1:
		return cause.Snapshot + " with 1 thread"
	case info.Signal == 0:
		return fmt.Sprintf("%s with %d threads", cause.Snapshot, info.Threads)
	}
	signal := SignalName(info.Signal)
	return cmp.Or(Sentence(signal, s), Reason(signal, s)+formatAddresses(info, s.Frames))
}

// formatAddresses describes where a process crashed if no function has a name.
func formatAddresses(info corefile.CrashInfo, stack []v1alpha1.CrashFrame) string {
	var b strings.Builder
	_, first := cause.FirstSignal("", frames.Current.Classify(stack))
	if stack = first.Plain(); len(stack) > 0 {
		b.WriteString(" in " + formatCall(&stack[0]) + caller(info, stack))
	}
	switch {
	case info.Threads > 1 && info.Rank > 0:
		fmt.Fprintf(&b, ", thread %d of %d", info.Rank, info.Threads)
	case info.Threads > 1:
		fmt.Fprintf(&b, ", one of at least %d threads", info.Threads)
	}
	return b.String()
}

// caller describes the innermost frame in the executable, for a crash in a library. It returns ""
// if that frame is unknown. If frames may be missing, the function may be an indirect caller.
func caller(info corefile.CrashInfo, stack []v1alpha1.CrashFrame) string {
	executable := safetext.Tail(info.Executable, frames.MaxPath)
	if executable == "" || stack[0].Module == executable {
		return ""
	}
	for _, f := range stack[1:] {
		switch {
		case f.Module != executable:
		case info.Gap:
			return ", reached through " + formatCall(&f)
		default:
			return ", called from " + formatCall(&f)
		}
	}
	return ""
}

// SignalName returns the name of a signal, or its number if it has no name.
func SignalName(signal int32) string {
	if name := corefile.SignalName(int(signal)); name != "" {
		return name
	}
	return fmt.Sprintf("signal %d", signal)
}

// Remark explains why the end of a process by a signal does not count as a crash. It returns
// "" for crashes and snapshots.
func Remark(p *v1alpha1.Process) string {
	switch {
	case p.Echo:
		return "This is an echo, not a crash: the process only repeated the signal that ended its child."
	case p.Stopped:
		return "This is a stop, not a crash: the kubelet was stopping the container, and this signal belongs to that stop."
	case p.Manual:
		return "This is not a crash of the workload: a user has started the process with kubectl exec or kubectl debug."
	}
	return ""
}
