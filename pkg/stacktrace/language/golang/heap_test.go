// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"encoding/binary"
	"testing"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language/languagetest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/util/safetext"
	"example.io/coredump/test/required"
)

// FuzzHeapProfile uses the input as the memory with the buckets, in blocks of 256 bytes. It
// corrects their hashes, which the fuzzer cannot guess.
func FuzzHeapProfile(f *testing.F) {
	const size, first, hash = 256, 256, 24
	process, err := stacktest.Recordings[languagetest.Recording](f)["testdata/1.27"].Process()
	required.NoError(f, err)
	opened, err := open(process.Modules[0])
	required.NoError(f, err)
	pc := process.Threads[0].Registers[machines[process.Machine].pc]
	for _, next := range []uint64{0, first} { // the second list is a ring
		seed, _ := binary.Append(nil, binary.LittleEndian, []uint64{0, next, 1, 0, 64, 1, pc, 1 << 63, 2, 7})
		f.Add(seed, int64(defaultRate))
	}
	f.Fuzz(func(t *testing.T, data []byte, rate int64) {
		p := *opened
		data = append(append(make([]byte, first), data...), make([]byte, size)...)
		memory := languagetest.Memory{}
		for at := 0; at+16 <= len(data); at += 16 {
			memory[uint64(at)] = data[at : at+16]
		}
		r := &stacktrace.Reader{Memory: memory, Budget: 1 << 20}
		for at := first; at+size <= len(data); at += size {
			b := p.bucket(r, uint64(at))
			binary.LittleEndian.PutUint64(data[at+hash:], b.hash())
		}
		goroutines := &reader{layout: p.layout, Reader: *r, machine: machines[p.machine], states: map[byte]string{}}
		if stack, bytes := goroutines.parkedStack(first); len(stack) > maxWalked || bytes > maxStack {
			t.Errorf("as a goroutine, the input has %d calls in %d bytes; want both within the limits", len(stack), bytes)
		}
		heap, err := p.addBuckets(r, first, max(rate, 1))
		if err != nil {
			return
		}
		for i, function := range heap.Functions {
			if i == maxHeapFunctions || function.Bytes <= 0 || function.Bytes > heap.Bytes || !safetext.IsPrintable(function.Function+function.File) {
				t.Errorf("the profile is %+v; want few printable functions, each with a part of the bytes", heap)
			}
		}
	})
}
