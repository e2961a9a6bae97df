// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package heldcore_test

import (
	"bytes"
	"cmp"
	"debug/elf"
	"io"
	"math"
	"slices"
	"testing"

	"example.io/coredump/pkg/node/capture/heldcore"
)

const mib = 1 << 20

// whole returns the core of a process, and its layout without a limit.
func (f *fake) whole(t *testing.T) (*heldcore.Core, *heldcore.Layout) {
	t.Helper()
	core, err := f.open(t)
	must(t, err)
	return core, core.Whole(math.MaxInt64)
}

// segmentsOf returns the segments of a layout with its own head, in the order of the file.
func segmentsOf(t *testing.T, l *heldcore.Layout) (all []elf.ProgHeader) {
	t.Helper()
	if l.Head == nil {
		t.Fatal("the core has the layout of the kernel, want another one")
	}
	head, err := io.ReadAll(l.Head)
	must(t, err)
	file, err := elf.NewFile(bytes.NewReader(head))
	must(t, err)
	for _, p := range file.Progs[1:] {
		all = append(all, p.ProgHeader)
	}
	if !slices.IsSortedFunc(all, func(a, b elf.ProgHeader) int { return cmp.Compare(a.Vaddr, b.Vaddr) }) {
		t.Errorf("the headers are not sorted by address: %+v", all)
	}
	slices.SortStableFunc(all, func(a, b elf.ProgHeader) int { return cmp.Compare(a.Off, b.Off) })
	return all
}

// used returns a mapping whose pages are all in memory. It begins at the given GiB.
func used(gib, size uint64, kind heldcore.Kind) heldcore.Mapping {
	return heldcore.Mapping{Start: gib << 30, End: gib<<30 + size, Resident: size, Kind: kind}
}

func always(uint64) bool { return true }

func TestLargeCoreBeginsWithItsStacks(t *testing.T) {
	var (
		volume   = used(1, page, heldcore.Remote)
		heap     = used(2, 300*mib, heldcore.Anonymous)
		arena    = used(3, 20*mib, heldcore.Anonymous) // with the stack of a goroutine
		buffer   = used(4, 2*page, heldcore.Anonymous)
		thread   = used(5, mib, heldcore.Anonymous)
		library  = used(6, mib, heldcore.Local)
		linkMap  = heldcore.Mapping{Start: library.End, End: library.End + mib, Resident: mib}
		overflow = used(7, 8*mib, heldcore.Anonymous)
		// Its pages are not resident, as if other processes had filled it.
		shared = heldcore.Mapping{Start: 8 << 30, End: 8<<30 + 100*mib, Kind: heldcore.SharedMemory}
	)
	f := &fake{
		present: always, mappings: []heldcore.Mapping{volume, heap, arena, buffer, thread, library, linkMap, overflow, shared},
		stacks: []uint64{overflow.Start - 8, arena.Start + mib, thread.End - 8},
	}
	_, layout := f.whole(t)
	var got, want []uint64
	for _, s := range segmentsOf(t, layout) {
		got = append(got, s.Vaddr)
	}
	for _, m := range []heldcore.Mapping{overflow, library, linkMap, thread, buffer, arena, shared, heap, volume} {
		want = append(want, m.Start)
	}
	if !slices.Equal(got, want) || layout.AvoidsKernel {
		t.Errorf("the segments begin at %#x, and AvoidsKernel is %t; want %#x and false", got, layout.AvoidsKernel, want)
	}
}

func TestSmallCoreKeepsTheOrderOfTheKernelUnlessItDoesNotFit(t *testing.T) {
	stack := used(2, mib, heldcore.Anonymous)
	f := &fake{present: always, mappings: []heldcore.Mapping{used(1, 70*mib, heldcore.Anonymous), stack}, stacks: []uint64{stack.End - 8}}
	core, layout := f.whole(t)
	if layout.Head != nil {
		t.Error("a core of 70 MiB has another layout than that of the kernel")
	}
	if first := segmentsOf(t, core.Whole(0))[0]; first.Vaddr != stack.Start {
		t.Errorf("the core for a direct upload begins with %+v, want the stack", first)
	}
}

func TestUnusedMemoryBelowStackPointersIsOmittedFrom64MiB(t *testing.T) {
	const size, inUse = 8 * mib, 16 * page
	for name, test := range map[string]struct {
		mappings, threads uint64
		shrinks           bool
	}{"100 threads": {100, 100, true}, "7 threads": {7, 7, false}, "100 buffers": {100, 1, false}} {
		f := &fake{present: func(address uint64) bool { return address%size >= size-inUse }}
		for i := range test.mappings {
			m := used(1+i, size, heldcore.Anonymous)
			m.Resident = inUse
			f.mappings = append(f.mappings, m)
			if i < test.threads {
				f.stacks = append(f.stacks, m.End-page)
			}
		}
		if _, layout := f.whole(t); layout.Size < int64(test.mappings*size)/10 != test.shrinks {
			t.Errorf("%s: the core has %d bytes, want less than a tenth of the mappings: %t", name, layout.Size, test.shrinks)
		}
	}
}

// The stream of the kernel may have passed such pages.
func TestPagesBeyondTheEndOfFilesAreZerosInEachRearrangedCore(t *testing.T) {
	f := &fake{unloadable: true, present: func(address uint64) bool { return address >= 3<<30 }, mappings: []heldcore.Mapping{
		{Start: 1 << 30, End: 1<<30 + page, Kind: heldcore.Local}, used(3, 300*mib, heldcore.Anonymous),
	}}
	core, layout := f.whole(t)
	pieces, err := core.Read(layout, make([]byte, page), int64(segmentsOf(t, layout)[0].Off))
	if err != nil || len(pieces) != 1 || pieces[0].Zeros != page {
		t.Errorf("Read = %+v, %v; want a page of zeros", pieces, err)
	}
}

// The stack would otherwise be lost if the file blocks. The process fails the test for that read.
func TestReadReturnsTheStackBeforeItLoadsAFileOnAVolume(t *testing.T) {
	stack := used(2, page, heldcore.Anonymous)
	f := &fake{present: func(address uint64) bool { return address >= stack.Start }, stacks: []uint64{stack.End - 8}, mappings: []heldcore.Mapping{
		{Start: 1 << 30, End: 1<<30 + page, Kind: heldcore.Remote}, stack, {Start: 3 << 30, End: 3<<30 + 100*mib},
	}}
	core, layout := f.whole(t)
	pieces, err := core.Read(layout, make([]byte, mib), int64(segmentsOf(t, layout)[0].Off))
	if err != nil || len(pieces) == 0 || len(pieces[0].Data) != page {
		t.Errorf("Read returns %d pieces and %v, want the stack first", len(pieces), err)
	}
}

// The stream of the kernel cannot go back. Here, two libraries on a volume each have a small and a
// larger mapping, whose pages are not loaded.
func TestPagesFromTheKernelKeepItsOrder(t *testing.T) {
	const heap = 300 << 20
	f := &fake{bySize: true, present: func(address uint64) bool { return address >= start }, mappings: []heldcore.Mapping{
		{Start: 1 * page, End: 2 * page, Kind: heldcore.Remote}, {Start: 2 * page, End: 10 * page, Kind: heldcore.Remote},
		{Start: 20 * page, End: 21 * page, Kind: heldcore.Remote}, {Start: 21 * page, End: 25 * page, Kind: heldcore.Remote},
		{Start: start, End: start + heap, Resident: heap},
	}}
	core, layout := f.whole(t)
	for off, streamed := int64(page+heap), int64(0); off < layout.End; {
		at, n, err := core.InKernelCore(layout, off)
		if err != nil || at < streamed {
			t.Fatalf("the offset %d needs that of the kernel %d, which has already sent %d bytes; %v", off, at, streamed, err)
		}
		off += n
		streamed = at + n
	}
}

// lldb shows zeros for the members of a struct that follow a gap.
func TestSmallGapsStayUnlessTheyAreMany(t *testing.T) {
	for name, c := range map[string]struct {
		size, step uint64
		shrinks    bool
	}{
		"some small gaps": {512 << 20, 8 << 20, false},
		"many small gaps": {2 << 30, 8 << 20, true},
		"large gaps":      {512 << 20, 128 << 20, true},
	} {
		f := &fake{present: func(address uint64) bool { return address%c.step < page }}
		f.mappings = []heldcore.Mapping{{Start: start, End: start + c.size, Resident: c.size / c.step * page}}
		if _, layout := f.whole(t); layout.Size < int64(c.size) != c.shrinks {
			t.Errorf("%s: the core has %d bytes for %d of memory", name, layout.Size, c.size)
		}
	}
}
