// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import "example.io/coredump/pkg/apis/coredump/v1alpha1"

// DumpLabel returns a text such as "heap dump (hprof)" or "file hs_err_pid1.log", or "" for a core.
func DumpLabel(c v1alpha1.Capture) string {
	switch kind := c.Format.Kind(); kind {
	case v1alpha1.KindHeapDump:
		return string(kind) + " (" + string(c.Format) + ")"
	case v1alpha1.KindFile:
		return string(kind) + " " + c.File
	}
	return ""
}

// FilesLast compares two dumps, so that cores and heap dumps precede other files.
func FilesLast(a, b *v1alpha1.CoreDumpSpec) int {
	switch isFile := a.DumpKind() == v1alpha1.KindFile; {
	case isFile == (b.DumpKind() == v1alpha1.KindFile):
		return 0
	case isFile:
		return 1
	}
	return -1
}

// IsCompanion reports whether a dump was written by its pod, and is neither a crash nor a requested
// snapshot. That is a heap dump, a file, or a core in a volume that the kernel has also dumped.
func IsCompanion(s *v1alpha1.CoreDumpSpec) bool {
	isSecondCore := s.Process.Snapshot && s.Capture.Volume != ""
	return isSecondCore || s.DumpKind() != v1alpha1.KindCore
}

// MayBeDeathTest reports whether the node has classified a crash as a probable death test: a child
// of a test program that fails a check on purpose. The other records of SharedWorkload are exits.
func MayBeDeathTest(s *v1alpha1.CoreDumpSpec) bool {
	return s.WorkloadName == SharedWorkload && s.Process.Exit == nil
}
