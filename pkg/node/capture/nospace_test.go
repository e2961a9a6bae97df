// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"bytes"
	"context"
	"debug/elf"
	"encoding/binary"
	"io"
	"os"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/spool"
)

// noSpace leaves no space for cores.
var noSpace = spool.Quota{MinFreeBytes: 1 << 60}

// checkOnlyTrace fails the test unless the entry has its trace, and neither a core nor its head.
func checkOnlyTrace(t *testing.T, e *spool.Writer) {
	t.Helper()
	if !hasTrace(e) {
		t.Error("the entry has no trace, want one")
	}
	if e.Has(spool.CoreFile) || e.Has(spool.HeadFile) {
		t.Error("the entry has a core or its head, want neither after the release")
	}
}

func TestStacksAreFoundWithoutSpace(t *testing.T) {
	repeat := Decision{Action: Drop, Reason: spool.ReasonRepeated}
	for name, c := range map[string]struct {
		first, second Decision
		want          spool.Reason
	}{
		"kept":                  {keepAndTrace, keep, spool.ReasonNoSpace},
		"no second decision":    {keepAndTrace, Decision{}, spool.ReasonNoSpace},
		"repeat":                {keepAndTrace, repeat, spool.ReasonRepeated},
		"dropped":               {dropAndTrace, Decision{}, spool.ReasonRateLimit},
		"dropped and then kept": {dropAndTrace, keep, spool.ReasonNoSpace},
	} {
		t.Run(name, func(t *testing.T) {
			s, w := tracedSession(t, c.second)
			s.Config.Quota = noSpace
			s.RunCorestack = func(context.Context, corestack.Source) ([]byte, error) {
				if s.Entry.Has(spool.CoreFile) || !s.Entry.Has(spool.NoSpaceFile) {
					t.Errorf("during the trace, the entry has a core or lacks the file %s, want only that file", spool.NoSpaceFile)
				}
				return []byte("trace"), nil
			}
			sent := send(w, endlessCore())
			if o := s.Capture(t.Context(), c.first); o.Suppressed != c.want || o.Size != 0 || o.Truncated != "" {
				t.Errorf("outcome = %+v, want no core for the reason %q", o, c.want)
			}
			checkOnlyTrace(t, s.Entry)
			if n := <-sent; n > 1<<20 {
				t.Errorf("%d bytes were read, want only the head", n)
			}
		})
	}
}

// threadsIn returns the number of threads in the notes of a file.
func threadsIn(t *testing.T, f *os.File) int {
	t.Helper()
	st, err := f.Stat()
	must(t, err)
	info, err := corefile.ReadCrashInfo(f, st.Size())
	must(t, err)
	return int(info.Threads)
}

func TestNotesOf2000ThreadsAreReadWithLessSpace(t *testing.T) {
	const threads = 2000
	p := corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, XStateSize: 11008, // with AMX, so the notes have 22 MiB
		Mappings: []corefiletest.Mapping{{Start: 0x10000, Size: 1 << 20, Bytes: make([]byte, 1<<20)}},
	}
	for i := range threads {
		p.Threads = append(p.Threads, corefiletest.Thread{TID: int64(i + 1)})
	}
	complete := corefiletest.Build(p)
	for name, quota := range map[string]spool.Quota{"none": noSpace, "less than the notes": {MaxBytes: MinSpace + 1<<20}} {
		t.Run(name, func(t *testing.T) {
			s, w := tracedSession(t, keep)
			s.Config.Quota = quota
			got := 0
			s.RunCorestack = func(_ context.Context, source corestack.Source) ([]byte, error) {
				got = threadsIn(t, source.Core)
				return []byte("trace"), nil
			}
			send(w, bytes.NewReader(complete))
			if o := s.Capture(t.Context(), keepAndTrace); o.Suppressed != spool.ReasonNoSpace || got != threads {
				t.Errorf("outcome = %+v, and corestack got %d threads; want ReasonNoSpace and %d", o, got, threads)
			}
			checkOnlyTrace(t, s.Entry)
		})
	}
}

func TestP17_LongerNotesAreNotWrittenWithoutSpace(t *testing.T) {
	const notesSize = 64 + 32 // p_filesz of the first program header; see elf(5)
	head := corefiletest.Header(1 << 30)
	binary.LittleEndian.PutUint64(head[notesSize:], maxHead)
	s, w := tracedSession(t, keep)
	s.Config.Quota = noSpace
	sent := send(w, io.MultiReader(bytes.NewReader(head), endless{}))
	o := s.Capture(t.Context(), keepAndTrace)
	if n := <-sent; o.Suppressed != spool.ReasonNoSpace || n > 1<<20 {
		t.Errorf("outcome = %+v after %d bytes, want ReasonNoSpace after the headers", o, n)
	}
	noCore(t, s.Entry)
}
