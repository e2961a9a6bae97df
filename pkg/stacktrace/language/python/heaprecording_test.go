// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import (
	"bytes"
	"encoding/binary"
	"errors"
	"flag"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

// everything is the variable in the recordings. Its path leads through most kinds of objects.
const everything = "inner().rows[...][...].__closure__[...][...][...][...].content.content.slot dict 200 str"

const heapRecordings = "testdata/heap"

// recordingLimits suffice for a recording.
var recordingLimits = limits{work: 2_000_000, nodes: 2000}

// heapRecording contains the words of a process that determine the result. All others are zero.
type heapRecording struct {
	Symbols map[string]uint64
	Words   map[uint64]uint64
}

type memoryFunc func(b []byte, address uint64) error

func (f memoryFunc) ReadMemory(b []byte, address uint64) error { return f(b, address) }

// sparse contains pages by their addresses. Others have zeros.
type sparse map[uint64][]byte

func (s sparse) ReadMemory(b []byte, address uint64) error {
	clear(b)
	if page := s[address&^(pageSize-1)]; page != nil {
		copy(b, page[address%pageSize:])
	}
	return nil
}

func (s sparse) set(address, word uint64) {
	start := address &^ (pageSize - 1)
	if s[start] == nil {
		s[start] = make([]byte, pageSize)
	}
	binary.LittleEndian.PutUint64(s[start][address%pageSize&^7:], word)
}

func (r *heapRecording) memory() sparse {
	s := sparse{}
	for address, word := range r.Words {
		s.set(address, word)
	}
	return s
}

// recordHeap writes a recording, if the test has the flag -update.
func recordHeap(t *testing.T, version string, p *program) {
	if flag.Lookup("update").Value.String() != "true" || t.Failed() {
		return
	}
	s := sparse{}
	want := search(t, memoryFunc(func(b []byte, address uint64) error {
		err := p.ReadMemory(b, address)
		if err == nil && len(b) == pageSize {
			s[address] = bytes.Clone(b)
		}
		return err
	}), p.symbols, usedBytes, testLimits)
	r := heapRecording{p.symbols, map[uint64]uint64{}}
	l := limits{work: heapLimits.work, nodes: 20_000}
	for _, size := range []int{pageSize, 512, 64} {
		for _, page := range s {
			for part := range slices.Chunk(page, size) {
				if bytes.Count(part, []byte{0}) == size {
					continue
				}
				saved := bytes.Clone(part)
				clear(part)
				if got, _ := readHeap(s, p.symbols, usedBytes, l); !reflect.DeepEqual(got.Python, want) {
					copy(part, saved)
				}
			}
		}
		l.nodes = recordingLimits.nodes // few objects are left, and small graphs are faster
	}
	for start, page := range s {
		for offset := uint64(0); offset < pageSize; offset += 8 {
			if word := binary.LittleEndian.Uint64(page[offset:]); word != 0 {
				r.Words[start+offset] = word
			}
		}
	}
	stacktest.SaveRecording(t, heapRecordings+"/"+version, r)
}

func TestRecordedHeaps(t *testing.T) {
	for name, r := range stacktest.RecordingsIn[heapRecording](t, heapRecordings) {
		for _, c := range []struct {
			what       string
			used       int64
			limits     limits
			want       string
			incomplete bool
		}{
			{"most of the process", usedBytes, recordingLimits, everything, false},
			{"a little more than the process", heldBytes * 0.9, recordingLimits, everything, false},
			{"much more than the process", heldBytes / 100, recordingLimits, "", false},
			{"a fifth of the process", heldBytes * 5, recordingLimits, "", false},
			{"too many nodes", usedBytes, limits{work: recordingLimits.work, nodes: 16}, "", true},
			{"too much work", usedBytes, limits{work: 20 * pageWork, nodes: recordingLimits.nodes}, "", true},
		} {
			heap := search(t, r.memory(), r.Symbols, c.used, c.limits)
			if got, bytes := summary(heap); got != c.want || bytes > c.used || heap.Incomplete != c.incomplete {
				t.Errorf("%s, %s: got %+v, want %q within the process, and Incomplete = %t",
					name, c.what, heap, c.want, c.incomplete)
			}
		}
	}
}

func TestEndOfTheProcessIsNoEmptyResult(t *testing.T) {
	ended := errors.New("the process has ended")
	for name, r := range stacktest.RecordingsIn[heapRecording](t, heapRecordings) {
		memory := r.memory()
		reads := 0
		heap, err := readHeap(memoryFunc(func(b []byte, address uint64) error {
			if reads++; reads > 20 {
				return ended
			}
			return memory.ReadMemory(b, address)
		}), r.Symbols, usedBytes, recordingLimits)
		if !errors.Is(err, ended) {
			t.Errorf("%s: readHeap = %+v, %v; want the error %q", name, heap, err, ended)
		}
	}
}

func TestPageThatChangesDuringTheSearchIsReadAgain(t *testing.T) {
	r := stacktest.RecordingsIn[heapRecording](t, heapRecordings)[heapRecordings+"/3.12"]
	memory := r.memory()
	g := newGraph(memory, r.Symbols, recordingLimits)
	found := g.search(usedBytes)
	if found == nil {
		t.Fatal("the search finds no variable in the unchanged recording")
	}
	keys := g.nodes[found[0].node].address + 32 // ma_keys
	current := r.memory()
	current.set(keys, 0)
	heap := search(t, memoryFunc(func(b []byte, address uint64) error {
		err := current.ReadMemory(b, address)
		if address/pageSize == keys/pageSize {
			current = memory
		}
		return err
	}), r.Symbols, usedBytes, recordingLimits)
	if got, _ := summary(heap); got != everything {
		t.Errorf("got %+v, want %s", heap, everything)
	}
}

// FuzzHeap damages the recordings while they are read. Each change has the indexes of two words, an
// operation, and the number of reads before it.
func FuzzHeap(f *testing.F) {
	const changeSize = 6
	all := stacktest.RecordingsIn[heapRecording](f, heapRecordings)
	names := slices.Sorted(maps.Keys(all))
	// The inputs share the addresses and the pages: to prepare them takes as long as a search.
	sorted := map[string][]uint64{}
	undamaged := map[string]sparse{}
	for i, name := range names {
		sorted[name] = slices.Sorted(maps.Keys(all[name].Words))
		undamaged[name] = all[name].memory()
		random := rand.NewChaCha8([32]byte{byte(i)})
		for _, n := range []int{2, 10, 50} {
			changes := make([]byte, n*changeSize)
			_, _ = random.Read(changes)
			f.Add(uint8(i), changes)
		}
	}
	f.Fuzz(func(t *testing.T, version uint8, changes []byte) {
		name := names[int(version)%len(names)]
		r := all[name]
		addresses := sorted[name]
		pick := func(b []byte) uint64 { return addresses[int(binary.LittleEndian.Uint16(b))%len(addresses)] }
		memory := undamaged[name]
		var damaged []uint64
		defer func() {
			for _, at := range damaged {
				memory.set(at, r.Words[at])
			}
		}()
		reads := 0
		heap, _ := readHeap(memoryFunc(func(b []byte, address uint64) error {
			for reads++; len(changes) >= changeSize && int(changes[5]%64) < reads; changes = changes[changeSize:] {
				at := pick(changes)
				other := pick(changes[2:])
				words := []uint64{r.Words[other], other, r.Words[at] ^ 1<<(changes[2]%64), uint64(int8(changes[2]))}
				at += uint64(changes[4]>>7) * 8
				memory.set(at, words[changes[4]%4])
				damaged = append(damaged, at)
			}
			return memory.ReadMemory(b, address)
		}), r.Symbols, usedBytes, recordingLimits)
		if limit := recordingLimits.work / pageWork * 3 / 2; reads > limit {
			t.Errorf("the search has read %d times, want at most %d", reads, limit)
		}
		if stacks := busyStacks(memory, r.Symbols); len(stacks) > maxStackBytes/frameBytes {
			t.Errorf("busyStacks has returned %d stacks, want only what fits into a message", len(stacks))
		}
		if heap.Python == nil {
			return
		}
		_, sum := summary(heap.Python)
		for i, v := range heap.Python.Variables {
			if i >= maxHolders || sum > usedBytes || v.Bytes <= 0 || v.Entries < 0 || len(v.Name) > stacktrace.MaxText {
				t.Errorf("got %+v, want at most %d short names, with sizes within that of the process",
					heap.Python, maxHolders)
			}
		}
	})
}
