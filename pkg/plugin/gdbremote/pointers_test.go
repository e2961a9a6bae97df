// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gdbremote

import (
	"debug/elf"
	"encoding/binary"
	"fmt"
	"slices"
	"testing"
)

// pool is the memory of threads with equal frames. Each stack has a pointer to the heap.
type pool struct{}

func stackOf(thread int) uint64 { return 1<<40 + uint64(thread)<<23 }
func heapOf(thread int) uint64  { return 1<<32 + uint64(thread)<<20 }

func (pool) ReadMemory(b []byte, address uint64) error {
	clear(b)
	thread := int((address - stackOf(0)) >> 23)
	if at := stackOf(thread) + 96 - address; address >= stackOf(0) && at < uint64(len(b)) {
		copy(b[at:], binary.LittleEndian.AppendUint64(nil, heapOf(thread)))
	}
	return nil
}

func TestPointersOfTheNextThreadsArePrefetched(t *testing.T) {
	var all []int
	for i := 40; i > 0; i-- {
		all = append(all, i)
	}
	for name, test := range map[string]struct {
		threads []int
		target  func(thread int) uint64
		want    []int // the number of addresses in each round
	}{
		"all threads":       {all, heapOf, []int{2, 4, 8, 8, 8, 8, 2}},
		"ascending":         {[]int{1, 2, 3, 4}, heapOf, []int{2, 4}},
		"two threads":       {[]int{10, 30}, heapOf, []int{2}},
		"one thread":        {[]int{10, 10, 10}, heapOf, nil},
		"only stacks":       {all, stackOf, nil},
		"no pointer for it": {all, func(thread int) uint64 { return heapOf(thread) + 8 }, nil},
	} {
		p := process(elf.EM_X86_64, nil)
		for i := 1; i <= 40; i++ {
			p.threads = append(p.threads, thread{id: int64(100 + i), sp: stackOf(i), note: p.threads[0].note})
		}
		p.threads[0].sp = stackOf(0)
		p.memory = pool{}
		p.slots = map[int]*slot{}
		var rounds []int
		var prefetched []uint64
		p.prefetch = func(addresses []uint64) {
			rounds = append(rounds, len(addresses))
			prefetched = append(prefetched, addresses...)
		}
		var requests []string
		for _, i := range test.threads {
			requests = append(requests, fmt.Sprintf("Hg%x", 100+i), fmt.Sprintf("m%x,8", test.target(i)))
		}
		exchange(t, p, requests...)
		if !slices.Equal(rounds, test.want) {
			t.Errorf("%s: the rounds have %v addresses, want %v", name, rounds, test.want)
		}
		for _, i := range test.threads[1:] {
			if test.want != nil && !slices.Contains(prefetched, heapOf(i)) {
				t.Errorf("%s: the pointer of thread %d was not prefetched", name, i)
			}
		}
	}
}
