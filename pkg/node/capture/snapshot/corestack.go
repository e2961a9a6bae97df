// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"cmp"
	"context"
	"encoding/json"
	"os"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/process"
)

// runCorestack returns the output of corestack, or nil. needed is that of corestack.Source.
func (s *Snapshot) runCorestack(ctx context.Context, m *moment, needed bool) []byte {
	if s.corestack == nil || ctx.Err() != nil {
		return nil
	}
	out, _ := s.callCorestack(ctx, m, corestack.Source{Needed: needed})
	return out
}

// callCorestack completes source with the process, and runs corestack.
func (s *Snapshot) callCorestack(ctx context.Context, m *moment, source corestack.Source) ([]byte, error) {
	fd, err := unix.MemfdCreate("head", unix.MFD_CLOEXEC) // a disk could block
	if err != nil {
		return nil, err
	}
	source.Core = os.NewFile(uintptr(fd), "head")
	defer source.Core.Close()
	if _, err := source.Core.Write(m.headOnly()); err != nil {
		return nil, err
	}
	source.Memory = s.memory
	source.Pages = s.pages
	source.Files = s.Files
	return s.corestack(ctx, source)
}

// ReadHeap returns the output of corestack for corestack.Source.Heap. It does not stop the process.
// Like a snapshot, it reads only memory that the kernel would dump for the user of the process.
// It tries again after an error, because the profile can grow into new memory while it is read.
func ReadHeap(ctx context.Context, p *process.Process, run corestack.Func) (out []byte, err error) {
	const attempts = 3
	for range attempts {
		if out, err = readHeap(ctx, p, run); err == nil || ctx.Err() != nil {
			break
		}
	}
	return out, err
}

func readHeap(ctx context.Context, p *process.Process, run corestack.Func) ([]byte, error) {
	s, err := open(p, run)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	m := &moment{threads: []*thread{{id: int(p.NamespacePID())}}} // a core needs one
	if err := cmp.Or(s.readMappings(m), s.describe(m)); err != nil {
		return nil, s.explain(err)
	}
	out, err := s.callCorestack(ctx, m, corestack.Source{Heap: true, Anonymous: p.Anonymous()})
	return out, s.explain(err)
}

// withProblem returns a stacktrace.Report in JSON with another first problem, or nil if it is none.
func withProblem(report []byte, problem string) []byte {
	var fields map[string]json.RawMessage
	if json.Unmarshal(report, &fields) != nil || fields == nil {
		return nil
	}
	var others []string
	_ = json.Unmarshal(fields["problems"], &others)                            // most reports have none
	fields["problems"], _ = json.Marshal(append([]string{problem}, others...)) // never fails
	report, _ = json.Marshal(fields)
	return report
}
