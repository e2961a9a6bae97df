// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// DumpKind is the kind of a dump. Its value is the noun for that kind in messages.
type DumpKind string

const (
	// KindCore is the memory of a process as an ELF core.
	KindCore DumpKind = "core"
	// KindHeapDump is the heap of a runtime, in the format of that runtime.
	KindHeapDump DumpKind = "heap dump"
	// KindFile is a file that its pod has named, or the core of a GPU. It never takes the place of
	// the other kinds.
	KindFile DumpKind = "file"
)

// Kind returns the kind of a dump with this format. A format of a later release counts as a heap
// dump.
func (f DumpFormat) Kind() DumpKind {
	switch f {
	case "":
		return KindCore
	case FormatFile:
		return KindFile
	}
	return KindHeapDump
}

// DumpKind returns the kind of the dump that the record describes. It returns KindCore for all
// crashes, even for those without a core.
func (s *CoreDumpSpec) DumpKind() DumpKind { return s.Capture.Format.Kind() }
