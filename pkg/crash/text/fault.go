// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package text

import (
	"cmp"
	"fmt"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
)

// faultReason describes a fault. signal is the name of its signal.
func faultReason(signal string, c cause.Crash) string {
	s := c.CrashSummary
	_, stack := cause.FirstSignal(signal, c.Stack)
	code := s.Code
	if cause.WasSent(s) || code == cause.ByKernel { // neither describes the fault
		code = ""
	}
	offset, null := cause.NullOffset(s)
	jumped := s.Address != "" && len(stack) > 0 && !stack[0].Is(frames.Named) && cmp.Or(stack[0].Address, "0x0") == s.Address
	switch {
	case signal == "SIGBUS" && code == cause.NoPage:
		return missingPage(s)
	case signal == "SIGILL": // amd64 has the same code for all instructions
		return signals[signal]
	case signal != "SIGSEGV":
		return cmp.Or(code, signals[signal], signal)
	case jumped && offset == 0:
		return nullCall
	case jumped:
		return "jump to an invalid address"
	case !null:
		return withDetail(signals[signal], code)
	case offset == 0:
		return cause.NullPointer
	}
	return fmt.Sprintf("%s, field at offset %d", cause.NullPointer, offset)
}

// FullSharedMemory begins the reason of a fault in a file in /dev/shm.
const FullSharedMemory = "/dev/shm is full"

// missingPage describes why the kernel had no page for a mapped file, whose path can be unknown.
// The signal is the same for both reasons; see mmap(2). The kernel names anonymous mappings of huge
// pages like a file.
func missingPage(s *v1alpha1.CrashSummary) string {
	file := s.MappedFile
	switch {
	case file == "/anon_hugepage":
		return "no huge page is available"
	case cause.LacksSharedMemory(s):
		return withDetail(FullSharedMemory+", or a mapped file was truncated", file)
	}
	return withDetail("mapped file was truncated, or its file system is full", file)
}

func withDetail(text, detail string) string {
	if detail == "" {
		return text
	}
	return text + " (" + detail + ")"
}
