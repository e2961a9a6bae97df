// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"cmp"
	"path"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
)

// maxNamedCaller is the number of calls after which a caller says too little about a function
// without a name.
const maxNamedCaller = 4

// callArrow is between a caller and the function that it calls.
const callArrow = " > "

// Place describes the function that caused the crash, and its callers, with n functions in total.
// It returns "" if no function has a name.
func Place(c cause.Crash, n int) string {
	isFunction := func(f frames.Frame) bool { return f.Is(frames.Named) && !f.Is(frames.Signal) }
	if frames.LacksStack(c.Frames) || !slices.ContainsFunc(c.Stack, isFunction) {
		return ""
	}
	before, _ := c.Split()
	blamed := c.Cause()
	place := Calls(blamed.Plain(), n)
	if place == "" {
		var outerFirst bool
		place, outerFirst = formatUnnamed(blamed)
		switch i := len(before) - 1; {
		case place == "" || i < 0 || before[i].Omitted > 0 || !saysWhere(before[i]):
		case outerFirst:
			place += callArrow + formatCall(before[i].CrashFrame)
		default:
			place = formatCall(before[i].CrashFrame) + ", called from " + place
		}
	}
	if extension := c.Extension(); extension != nil {
		place += " (" + Source(extension[0].CrashFrame) + ")"
	}
	if native := c.JNI(); native != nil {
		function := Calls(native.Plain(), 1)
		if function == "" {
			function, _ = formatUnnamed(native)
		}
		place = function + ", reached through " + place
	}
	if own := cause.IndexOwn(blamed); own >= 0 && blamed[own:].Contains(frames.Signal) {
		place += ", in a signal handler"
	}
	return place
}

// formatUnnamed describes a first frame without a name. If a near caller has one, the result begins
// with that, as in "parse > server+0x1c6e6f", unless it only dispatches; outerFirst is then true.
// place is "" if there are no frames.
func formatUnnamed(stack frames.Stack) (place string, outerFirst bool) {
	if len(stack) == 0 {
		return "", false
	}
	place = formatCall(stack[0].CrashFrame)
	if stack[0].Module != "" {
		place = path.Base(stack[0].Module) + "+" + stack[0].Offset
	}
	for i := 1; i < len(stack) && i <= maxNamedCaller && stack[i-1].Omitted == 0 && !stack[i].Is(frames.Signal); i++ {
		host := stack[0].Is(frames.Loaded) && !stack[i].Is(frames.Loaded)
		switch dispatches := host || stack[i].Is(frames.Dispatcher); {
		case !saysWhere(stack[i]):
		case dispatches && i == 1:
			return place + ", called from " + formatCall(stack[i].CrashFrame), false
		case dispatches:
			return place + ", reached through " + formatCall(stack[i].CrashFrame), false
		case i == 1:
			return formatCall(stack[i].CrashFrame) + callArrow + place, true
		default:
			return formatCall(stack[i].CrashFrame) + callArrow + "..." + callArrow + place, true
		}
	}
	return place, false
}

// saysWhere reports whether a function has a name that is not on the stacks of most programs, as
// abort and _start are, and does not only report the error.
func saysWhere(f frames.Frame) bool {
	return f.Is(frames.Named) && !f.Is(frames.Signal|frames.Reporter|cause.NotProgram)
}

// CrashedIn describes the function that caused the crash, for tables. If the program is stripped,
// it returns a location such as "server+0x1f2c", after a near caller that has a name. It returns ""
// if that is unknown, too. For a snapshot, it returns the hang, or else the function of the program
// in the first thread.
func CrashedIn(s *v1alpha1.CrashSummary) string {
	if s == nil {
		return ""
	}
	blamed := cause.Of(s).Cause()
	switch {
	case !cause.IsSnapshot(s):
		return cmp.Or(CausedIn(blamed), cause.ExitDetails(s))
	case cause.IndexOwn(blamed) < 0:
		return cmp.Or(cause.HangTitle(s), "Snapshot")
	}
	return cmp.Or(cause.HangTitle(s), "Snapshot in "+CausedIn(blamed))
}

// CausedIn is like CrashedIn, for the frames from the cause on.
func CausedIn(blamed frames.Stack) string {
	blamed = cause.Blame{Stack: blamed}.User() // for the groups that earlier releases have stored
	first := blamed[:min(len(blamed), 2)].Plain()
	switch {
	case len(first) == 0 || frames.LacksStack(first):
		return ""
	case cause.IsLibraryCall(blamed):
		return Calls(first, 2)
	case blamed[0].Is(frames.Named):
		return Calls(first, 1)
	case blamed[0].Module != "" || blamed.Contains(frames.Named):
		place, _ := formatUnnamed(blamed)
		return place
	}
	return ""
}
