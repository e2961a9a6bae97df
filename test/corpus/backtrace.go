// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corpus

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
)

// BacktraceCommands is the input of "kubectl coredump debug" for CompareBacktrace. It prints more
// than maxDepth frames, because info omits those of interpreters.
const BacktraceCommands = "set width 0\nset print frame-info location-and-address\nset print frame-arguments none\n" +
	"set backtrace past-main\necho \\nbacktrace:\\n\nbt 1000"

// maxDepth is the number of frames that are compared. gdb needs minutes for a stack overflow.
const maxDepth = 400

var (
	backtrace = regexp.MustCompile(`(?s)\nbacktrace:\n.*`)
	// gdbFrame matches a line of bt, except that of a signal: address, function and source file.
	gdbFrame = regexp.MustCompile(`(?m)#\d+ +0x0*([0-9a-f]+) in (\S+).*?( at \S+:\d+)?$`)
	// notOpened matches the warnings that debug lacks the program, or has opened at another frame.
	notOpened = regexp.MustCompile(`specify the program|gdb has not found the function.*|Python Exception.*|gdb\.error.*`)
)

// CompareBacktrace returns an error unless gdb has the native frames of info in their order, with
// names, and with no others between them. It ignores inlined functions and tail calls. output
// contains both outputs of debug for BacktraceCommands.
func CompareBacktrace(s *v1alpha1.CrashSummary, output string) error {
	stack := nativeStack(s)
	if warning := notOpened.FindString(output); warning != "" {
		return errors.New(warning)
	}
	rest := gdbFrame.FindAllStringSubmatch(backtrace.FindString(output), -1)
	if len(rest) == 0 || len(stack) == 0 {
		return fmt.Errorf("info has %d frames, and bt has %d", len(stack), len(rest))
	}
	// Inlined functions and tail calls have a source line. A signal frame of Go has an address.
	isExtra := func(g []string) bool {
		return g[3] == "" && !slices.ContainsFunc(stack, func(f v1alpha1.CrashFrame) bool { return f.Address == "0x"+g[1] })
	}
	depth := 0
	gap := false // info omits frames before the next native one
	for i, f := range stack {
		if depth < maxDepth && isPhysical(stack, i) {
			at := slices.IndexFunc(rest, func(g []string) bool { return "0x"+g[1] == f.Address })
			if at < 0 {
				return fmt.Errorf("bt lacks frame %d of info, %s, at %s", depth, text.Frame(&f), f.Address)
			}
			if extra := slices.IndexFunc(rest[:at], isExtra); extra >= 0 && !gap {
				return fmt.Errorf("info lacks the frame %s", rest[extra][0])
			}
			hasSymbol := f.Function != "" && f.Language != string(stacktrace.Go) // gdb does not read the tables of Go
			if hasSymbol && rest[at][2] == "??" {
				return fmt.Errorf("bt lacks the name of frame %d of info, %s", depth, text.Frame(&f))
			}
			rest = rest[at+1:]
			gap = false
		}
		depth += 1 + int(f.Omitted)
		gap = gap || f.Omitted > 0 || f.Address == ""
	}
	return nil
}

// nativeStack returns the stack of the crashing thread, even if a trace from the log has replaced
// it; see crash.AddLogTrace. s can be nil.
func nativeStack(s *v1alpha1.CrashSummary) []v1alpha1.CrashFrame {
	if s == nil {
		return nil
	}
	if len(s.Stacks) > 0 && s.Stacks[0].State == "" && slices.Contains(s.Stacks[0].ThreadIDs, s.TID) {
		return s.Stacks[0].Frames
	}
	return s.Frames
}

// isPhysical reports whether a frame of info is a native one with an address on the stack.
func isPhysical(stack []v1alpha1.CrashFrame, i int) bool {
	const page = 4096
	f := stack[i]
	address, err := strconv.ParseUint(f.Address, 0, 64)
	if err != nil || f.Inlined || f.Function == stacktrace.SignalFrame {
		return false
	}
	for i > 0 && stack[i-1].Inlined {
		i--
	}
	interrupted := i == 0 || stack[i-1].Function == stacktrace.SignalFrame
	// The offset of a call is one less than its return address. A tail call has none.
	offset, err := strconv.ParseUint(f.Offset, 0, 64)
	return interrupted || err != nil || address%page != offset%page
}
