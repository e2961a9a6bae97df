// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package heldcore_test

import (
	"bytes"
	"debug/elf"
	"math"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture/heldcore"
)

// ReadExclusive would duplicate pages that the process shares, within the limit of its container.
func TestOnlyExclusivePagesAreReadFaster(t *testing.T) {
	const size, present, exclusive = 4 * page, 1 << 63, 1 << 56
	file := corefiletest.Build(corefiletest.Process{
		Machine: elf.EM_X86_64, Signal: 11, Threads: []corefiletest.Thread{{TID: 7}},
		Mappings: []corefiletest.Mapping{{Start: start, Size: size, Bytes: make([]byte, size)}},
	})
	for name, c := range map[string]struct {
		shared  uint64 // address of a shared page
		refused bool
		want    byte
	}{
		"all exclusive":     {want: 'e'},
		"first page shared": {shared: start, want: 'm'},
		"last page shared":  {shared: start + size - page, want: 'm'},
		"call refused":      {refused: true, want: 'm'},
	} {
		fill := func(b []byte, with byte) int { return copy(b, bytes.Repeat([]byte{with}, len(b))) }
		core, err := heldcore.Open(bytes.NewReader(file), int64(len(file)), heldcore.Process{
			Memory: readerAt(func(b []byte, _ int64) (int, error) { return fill(b, 'm'), nil }),
			Pages: new(fake).words(func(off uint64) uint64 {
				if off/corefile.PagemapEntry*page == c.shared {
					return present
				}
				return present | exclusive
			}),
			ReadExclusive: func(b []byte, _ uint64) int {
				if c.refused {
					return 0
				}
				return fill(b, 'e')
			},
			Mappings: []heldcore.Mapping{{Start: start, End: start + size, Resident: size}},
			Killed:   func() bool { return false },
		})
		must(t, err)
		pieces, err := core.Read(core.Whole(math.MaxInt64), make([]byte, size), int64(len(file)-size))
		if err != nil || len(pieces) != 1 || bytes.Count(pieces[0].Data, []byte{c.want}) != size {
			t.Errorf("%s: Read returns %d pieces and %v, want one with %d times %q", name, len(pieces), err, size, c.want)
		}
	}
}
