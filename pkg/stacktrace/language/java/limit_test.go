// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package java

import (
	"debug/elf"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language/languagetest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

// The recording has the tables but not the flags, like a process that is killed while it is read.
// A result without a limit would replace the earlier reading.
func TestUnreadableHeapLimitIsAnError(t *testing.T) {
	r := stacktest.Recordings[languagetest.Recording](t)["testdata/21"]
	p, err := r.Process()
	required.NoError(t, err)
	if heap, err := ReadHeap(p, r.Symbols, nil); err == nil {
		t.Errorf("ReadHeap = %+v, want an error", heap)
	}
}

// FuzzHeapLimit reads any table of flags. Its bytes fill all memory that the recording lacks.
func FuzzHeapLimit(f *testing.F) {
	r := stacktest.Recordings[languagetest.Recording](f)["testdata/21"]
	f.Add([]byte("\x08\x00\x00\x00\x00\x00\x00\x00MaxHeapSize\x00"))
	f.Fuzz(func(t *testing.T, flags []byte) {
		heap, err := ReadHeap(&stacktrace.Process{Memory: filled{r.Memory, append([]byte{0}, flags...)}}, r.Symbols, []corefile.Segment{{End: 1 << 63, Flags: elf.PF_W}})
		if err == nil && heap.Limit < 0 {
			t.Errorf("the limit is %d, want no negative size", heap.Limit)
		}
	})
}

type filled struct {
	recorded languagetest.Memory
	pattern  []byte
}

func (m filled) ReadMemory(b []byte, address uint64) error {
	for i := range b {
		if at := address + uint64(i); m.recorded.ReadMemory(b[i:i+1], at) != nil {
			b[i] = m.pattern[at%uint64(len(m.pattern))]
		}
	}
	return nil
}
