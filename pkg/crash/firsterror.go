// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

// maxInstructionSet limits the name of an instruction set in bytes.
const maxInstructionSet = 16

// addFirstError adds the kind, the code and the address of the first error to a summary. stack is
// the whole stack of the crashing thread, and first is nil if the process was not traced.
func addFirstError(s *v1alpha1.CrashSummary, info corefile.CrashInfo, first *stacktrace.FirstError, stack frames.Stack) {
	if info.Signal == 0 {
		return
	}
	if first != nil {
		info = info.With(first.Siginfo)
		s.MappedFile = safetext.Tail(first.MappedFile, frames.MaxPath)
		s.InstructionSet = safetext.Line(first.InstructionSet, maxInstructionSet)
	}
	_, stack = cause.FirstSignal("", stack)
	if info.Fault && (cause.FaultInAbort(stack) || first != nil && first.Instruction == stacktrace.Halt && info.PID == 1) {
		info = info.With(corefile.Siginfo{Signal: corefile.SIGABRT, Code: corefile.SITkill, Address: uint64(info.PID)})
	}
	s.Code = info.Meaning
	if info.HasAddress {
		s.Address = frames.Address(info.Address)
	}
	s.ErrorKind = cause.Crash{CrashSummary: s, Rule: frames.Current, Stack: stack}.Kind(text.SignalName(info.Signal))
	if first != nil && s.ErrorKind != v1alpha1.ErrorHeapFull {
		s.ErrorKind = tracedKind(info, first, s.ErrorKind)
	}
}

// tracedKind corrects the kind that the frames suggest with what the tracer has found.
func tracedKind(info corefile.CrashInfo, first *stacktrace.FirstError, suggested v1alpha1.ErrorKind) v1alpha1.ErrorKind {
	aborted := info.Signal == corefile.SIGABRT && !info.Foreign
	switch {
	case first.StackOverflow, aborted && suggested == v1alpha1.ErrorStackOverflow:
		return v1alpha1.ErrorStackOverflow
	case aborted, info.Fault && suggested == v1alpha1.ErrorAbort: // a report can fail
		return v1alpha1.ErrorAbort
	case !info.Fault:
		return v1alpha1.ErrorSignal
	case first.Instruction == stacktrace.Missing:
		return v1alpha1.ErrorMissingInstruction
	case first.Instruction != "", info.Signal == corefile.SIGTRAP:
		return v1alpha1.ErrorTrap
	}
	return v1alpha1.ErrorFault
}
