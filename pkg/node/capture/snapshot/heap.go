// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"cmp"
	"context"
	"encoding/json"
	"time"

	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/process"
)

// HeapTimeout limits the time to read a heap. corestack needs at most a second of CPU time, but a
// busy node can take much longer for that.
const HeapTimeout = 12 * time.Second

// ReadHeap returns the output of corestack for corestack.Source.Heap. It does not stop the process.
// Like a snapshot, it reads only memory that the kernel would dump for the user of the process.
func ReadHeap(ctx context.Context, p *process.Process, run corestack.Func) ([]byte, error) {
	s, err := open(p, run)
	if err != nil {
		return nil, err
	}
	defer s.Close()
	return s.readHeap(ctx)
}

// StacksWithHeap returns Stacks with the result of ReadHeap, or nil if there is none. The process
// runs meanwhile.
func (s *Snapshot) StacksWithHeap(ctx context.Context) []byte {
	var fields map[string]json.RawMessage
	if json.Unmarshal(s.Stacks, &fields) != nil || fields == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, HeapTimeout)
	defer cancel()
	heap, err := s.readHeap(ctx)
	if err != nil {
		return nil
	}
	fields["heap"] = heap
	report, err := json.Marshal(fields)
	if err != nil || len(report) > corestack.MaxOutput {
		return nil
	}
	return report
}

// readHeap tries again after an error, because a profile can grow into new memory while it is read.
func (s *Snapshot) readHeap(ctx context.Context) (out []byte, err error) {
	const attempts = 3
	for range attempts {
		m := &moment{threads: []*thread{{id: int(s.process.NamespacePID())}}} // a core needs one
		if err = cmp.Or(s.readMappings(m), s.describe(m)); err == nil {
			out, err = s.callCorestack(ctx, m, corestack.Source{Heap: true, Anonymous: s.process.Anonymous()})
		}
		if err == nil || ctx.Err() != nil {
			break
		}
	}
	return out, s.explain(err)
}
