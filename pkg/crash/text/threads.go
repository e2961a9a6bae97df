// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

// maxThreadName limits the name of a thread, in bytes. Without escape sequences, it has up to 15.
const maxThreadName = 64

// ParseThreadNames returns the names in the file proc/threads of a crash context, by thread ID. The
// crashed process controls the names, so they are escaped. Invalid lines are ignored.
func ParseThreadNames(data []byte) map[int64]string {
	names := map[int64]string{}
	for line := range bytes.Lines(data) {
		var id int64
		var name string
		if _, err := fmt.Sscanf(string(line), "%d %q", &id, &name); err == nil {
			names[id] = safetext.Line(name, maxThreadName)
		}
	}
	return names
}

// Threads describes threads with the same stack, and what they were doing, for example
// "Threads 12 13 14 and 2 more, worker (waiting for data) [blocking]". If there is a state,
// they are goroutines.
func Threads(s *v1alpha1.ThreadStack) string {
	title := "Thread"
	if s.State != "" {
		title = "Goroutine"
	}
	if s.Count > 1 {
		title += "s"
	}
	return threads(title, s)
}

// threads is like Threads, with the words before the IDs.
func threads(title string, s *v1alpha1.ThreadStack) string {
	for _, id := range s.ThreadIDs {
		title += fmt.Sprintf(" %d", id)
	}
	if more := int(s.Count) - len(s.ThreadIDs); more > 0 {
		title += fmt.Sprintf(" and %d more", more)
	}
	if s.Name != "" {
		title += ", " + s.Name
	}
	if doing := cmp.Or(s.State, s.Activity); doing != "" {
		title += " (" + doing + ")"
	}
	return title + Role(s.HangRole)
}

// commonName returns the name of the threads with a stack, or "" if their names differ or are that
// of the process.
func commonName(r *stacktrace.Report, s *stacktrace.Stack) string {
	if len(s.IDs) == 0 || s.State != "" {
		return ""
	}
	name := r.Names[s.IDs[0]]
	for _, id := range s.IDs {
		if r.Names[id] != name || name == r.Crash.Comm {
			return ""
		}
	}
	return name
}

// threadName returns the ID of a thread with its name, if it is not that of the process.
func threadName(r *stacktrace.Report, tid int64) string {
	if name := r.Names[tid]; name != "" && name != r.Crash.Comm {
		return fmt.Sprintf("thread %d (%s)", tid, safetext.Line(name, maxThreadName))
	}
	return fmt.Sprintf("thread %d", tid)
}

// Role returns the mark after the title of a stack, for example " [deadlocked]", or "".
func Role(role v1alpha1.HangRole) string {
	if role == "" {
		return ""
	}
	return " [" + strings.ToLower(string(role)) + "]"
}

// doing describes what a thread does, for example "waits in transfer (bank.cc:31) for a mutex". It
// returns "" if that is unknown.
func doing(r *stacktrace.Report, s *stacktrace.Stack) string {
	switch {
	case s == nil:
		return ""
	case s.Wait.Running:
		return "runs" + in(s)
	case s.Wait.For == "":
		return ""
	}
	return "waits" + in(s) + " for " + object(r, s)
}

// in returns the innermost function of the user, for example " in transfer (bank.cc:31)", or "".
func in(s *stacktrace.Stack) string {
	if s == nil {
		return ""
	}
	if user := cause.Find(frames.Traced(s.Frames), true).User(); len(user) > 0 && user[0].Is(frames.Named) {
		return " in " + formatCall(user[0].CrashFrame)
	}
	return ""
}

// TitleNames reports whether the title of a hang names the first function of a stack.
func TitleNames(title string, user frames.Stack) bool {
	title = strings.Replace(title, ":0)", ")", 1) // release 0.5.0 stored unknown lines
	return len(user) > 0 && strings.HasSuffix(title, " in "+formatCall(user[0].CrashFrame))
}

// object returns what the threads wait for.
func object(r *stacktrace.Report, s *stacktrace.Stack) string {
	switch w := s.Wait; {
	case w.For == stacktrace.WaitEnd:
		return w.For + " of " + threadName(r, w.Owner)
	case w.Owner == 0:
		return w.For
	case slices.Contains(s.IDs, w.Owner):
		return w.For + " that it holds itself"
	default:
		return w.For + " held by " + threadName(r, w.Owner)
	}
}

// Activity describes what the threads of a stack were doing; see v1alpha1.ThreadStack.Activity.
func Activity(r *stacktrace.Report, s *stacktrace.Stack) string {
	switch {
	case s.Wait.Running:
		return "running"
	case s.Wait.For == "":
		return ""
	}
	return "waiting for " + safetext.Line(object(r, s), frames.MaxName)
}
