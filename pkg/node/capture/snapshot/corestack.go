// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"context"
	"encoding/json"
	"os"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture/corestack"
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
