// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/frames"
	crashtext "example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/util/safetext"
	"example.io/coredump/pkg/util/words"
)

// maxFrames is the number of calls that a stack shows at first.
const maxFrames = 12

// stack returns the frames of a stack. It hides those that only reported the error, and marks the
// function with the bug.
func stack(s explain.Stack) node {
	title := cmp.Or(s.Fault, words.Count(len(s.Reporting), "function")+" that reported the error")
	var note node
	if s.Note != "" {
		note = class("p", "dim", text(s.Note))
	}
	return all(foldedStack(title, s.Reporting, s.Frames), note)
}

// runningStack is like stack, for a thread that did not crash.
func runningStack(all []v1alpha1.CrashFrame) node {
	cause := crash.Cause(all, true)
	inner := all[:len(all)-len(cause)]
	return foldedStack(words.Count(crash.Depth(inner), "inner call"), inner, cause)
}

// foldedStack hides the inner frames behind a title.
func foldedStack(title string, inner, cause []v1alpha1.CrashFrame) node {
	if len(inner)+len(cause) == 0 || frames.LacksStack(cause) {
		return nil
	}
	marked := len(cause) - len(crash.WithoutLibraryCall(cause))
	lines := frameLines(cause, marked)
	own, start := crash.SplitStart(cause)
	last := min(maxFrames, len(own))
	rest := words.Count(crash.Depth(cause[last:]), "more call")
	if last == len(own) {
		rest = words.Count(len(start), "call") + " that start the thread"
	}
	return all(class("div", "stack",
		fold(title, frameLines(inner, -1)),
		all(lines[:last]...),
		fold(rest, lines[last:])), missingNames(own))
}

// missingNames says how to get the names of functions that a stack lacks. The C library has
// functions without names in almost each stack, so libraries only count for the first function.
func missingNames(cause []v1alpha1.CrashFrame) node {
	for i, f := range crash.WithoutLibraryCall(cause) {
		if f.Function == "" && f.Module != "" && (i == 0 || !strings.Contains(f.Module, ".so")) {
			return class("p", "dim", textf("?? is a function without a name, because %s is stripped, or was not available on the node. Run kubectl coredump ui or report with ", path.Base(f.Module)),
				class("code", "whole", text("--symbol-path=FILE")), text(" and the file before strip, or set "),
				el("code", nil, text("DEBUGINFOD_URLS")), text(" to a server with its debug information."))
		}
	}
	return nil
}

// frameLines returns a line for each frame. marked is the index of the function with the bug, or
// -1.
func frameLines(all []v1alpha1.CrashFrame, marked int) []node {
	lines := make([]node, len(all))
	for i, f := range all {
		lines[i] = frame(f, i == marked)
	}
	return lines
}

// fold returns a closed list of frames.
func fold(title string, lines []node) node {
	if len(lines) == 0 {
		return nil
	}
	return el("details", nil, el("summary", nil, text(title)), all(lines...))
}

// frame returns a line of a stack. Functions that do not belong to the program are less visible.
func frame(f v1alpha1.CrashFrame, isCause bool) node {
	style := "frame"
	switch {
	case isCause:
		style += " cause"
	case strings.Contains(f.Module, ".so") && f.File == "":
		style += " dim"
	}
	at := path.Base(f.Module)
	switch {
	case f.File != "":
		at = crashtext.Source(&f)
	case f.Module == "":
		at = f.Address
	case f.Function == "":
		at += "+" + f.Offset
	}
	var omitted node
	if f.Omitted > 0 {
		omitted = class("div", "frame dim", text(words.Count(f.Omitted, "more call")))
	}
	function := el("span", nil, text(cmp.Or(f.Function, "??")))
	source := el("span", attributes{"title", safetext.Restore(f.File)}, text(at))
	return all(class("div", style, function, source), omitted)
}

// otherThreads returns the stacks of the threads that did not crash. Equal stacks share an entry.
func otherThreads(s *v1alpha1.CrashSummary) node {
	if s == nil || len(s.Stacks)+len(s.Others) == 0 {
		return nil
	}
	return all(heading("Other threads"), each(s.Stacks, thread),
		class("div", "stack", each(s.Others, func(o v1alpha1.ThreadPlace) node { return frame(o.CrashFrame, false) })))
}

// thread returns the stack of threads or goroutines. It is open if they have a part in a hang.
func thread(t v1alpha1.ThreadStack) node {
	noun := "thread"
	if t.State != "" {
		noun = "goroutine"
	}
	if t.HangRole == "" {
		function, _ := explain.Place(crash.Cause(t.Frames, true), "")
		title := join(", ", words.Count(t.Count, noun), t.State, t.Activity) + " in "
		return el("details", nil, el("summary", nil, text(title), el("code", nil, text(function))),
			class("div", "stack", frameLines(t.Frames, -1)...))
	}
	role := class("span", "tag t0", text(strings.ToLower(string(t.HangRole))))
	t.HangRole = "" // the tag replaces the mark in the title
	return all(el("p", nil, role, text(" "+crashtext.Threads(&t))), runningStack(t.Frames))
}

// snapshotStacks returns the stacks of the threads that have a part in the hang, or else that of
// the first thread. rest are the other stacks.
func snapshotStacks(s *v1alpha1.CrashSummary) (shown node, rest []v1alpha1.ThreadStack) {
	first := v1alpha1.ThreadStack{
		Count: 1, ThreadIDs: []int64{s.TID}, Activity: s.Activity, HangRole: s.HangRole, Frames: s.Frames,
	}
	var hanging []node
	for _, t := range slices.Concat([]v1alpha1.ThreadStack{first}, s.Stacks) {
		if t.HangRole == "" {
			rest = append(rest, t)
		} else {
			hanging = append(hanging, thread(t))
		}
	}
	if hanging == nil {
		return part("Stack of the first thread", runningStack(s.Frames)), s.Stacks
	}
	return all(heading("Threads that can explain a hang"), all(hanging...)), rest
}

// stackText returns the stacks of all threads as text.
func stackText(s *v1alpha1.CrashSummary) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s\n", s.Text)
	if s.Hang != "" {
		fmt.Fprintf(&b, "%s\n\nThread %d%s:\n", s.Hang, s.TID, crashtext.Role(s.HangRole))
	}
	fmt.Fprintf(&b, "%s\n", strings.Join(crashtext.Frames(s.Frames), "\n"))
	for _, t := range s.Stacks {
		title := crashtext.Threads(&t)
		fmt.Fprintf(&b, "\n%s:\n%s\n", title, strings.Join(crashtext.Frames(t.Frames), "\n"))
	}
	return b.String()
}
