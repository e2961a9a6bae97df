// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"encoding/binary"
	"errors"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language"
)

const (
	// maxGoroutines limits the goroutines that are returned, and maxListed those that are read.
	maxGoroutines, maxListed = 8 << 10, 1 << 18
	// maxState limits the length of a state in bytes.
	maxState = 64
)

// goroutines returns at most maxGoroutines of the goroutines that no thread runs, and the number of
// further ones. Their states are the words of Go's own stack traces, such as "chan receive". The
// program counter is a return address, if the goroutine has started.
func (p *program) goroutines(process *stacktrace.Process) (parked []language.Task, unread int, err error) {
	r := &reader{
		layout: p.layout, Memory: process.Memory, Budget: maxRead,
		machine: machines[p.machine], states: map[byte]string{},
	}
	list, count := r.findGoroutines(p.bss.start+p.bias, p.bss.end+p.bias)
	if count == 0 {
		return nil, 0, errors.New("find goroutines: runtime.allgs was not found")
	}
	r.findReasons(p.data.start+p.bias, p.data.end+p.bias)
	for i := range min(count, maxListed) {
		if g, ok := r.goroutine(r.Word(list + 8*i)); ok && len(parked) < maxGoroutines {
			parked = append(parked, g)
		} else if ok {
			unread++
		}
	}
	return parked, unread + max(0, int(count)-maxListed), nil
}

// reader reads structures of the package runtime from memory. Values that it cannot read are zero.
type reader struct {
	*layout
	stacktrace.Reader
	machine *machine
	// reasons is the address of runtime.waitReasonStrings, or 0 if it is unknown.
	reasons uint64
	states  map[byte]string
}

// findGoroutines returns the content of runtime.allgs: the address of the list and its length. It
// finds the variable by its first element, the main goroutine, because stripped programs do not
// have its address.
func (r *reader) findGoroutines(start, end uint64) (list, count uint64) {
	for _, w := range words(&r.Reader, start, end) {
		list := w[1]
		length := w[2]
		capacity := w[3]
		if list == 0 || list%8 != 0 || length == 0 || length > capacity || capacity > 1<<32 {
			continue
		}
		g := r.Word(list)
		if g != 0 && r.Word(g+sched+schedG) == g && r.Word(g+r.id) == 1 {
			return list, length
		}
	}
	return 0, 0
}

// findReasons finds the strings for the reasons why goroutines wait. Their order depends on the
// version of Go, except for the first ones.
func (r *reader) findReasons(start, end uint64) {
	const first, second = "GC assist marking", "IO wait"
	for at, w := range words(&r.Reader, start, end) {
		if w[1] == uint64(len(first)) && w[3] == uint64(len(second)) && r.text(at) == first && r.text(at+16) == second {
			r.reasons = at - 16
			return
		}
	}
}

// text returns the value of a string variable.
func (r *reader) text(at uint64) string {
	return string(r.Bytes(r.Word(at), int(min(r.Word(at+8), maxState))))
}

// goroutine reads a runtime.g. It returns false if the goroutine runs or has ended.
func (r *reader) goroutine(at uint64) (g language.Task, ok bool) {
	b := r.Bytes(at, int(r.reason)+1)
	if b == nil {
		return g, false
	}
	word := func(offset uint64) uint64 { return binary.LittleEndian.Uint64(b[offset:]) }
	g.State = r.state(binary.LittleEndian.Uint32(b[r.status:]), b[r.reason])
	if g.State == "" || word(thread) != 0 {
		return g, false
	}
	g.ID = int64(word(r.id))
	g.Registers[r.machine.pc] = word(sched + schedPC)
	g.Registers[r.machine.sp] = word(sched + schedSP)
	g.Registers[r.machine.fp] = word(sched + r.bp)
	return g, true
}

// state returns the state that Go prints, or "" for goroutines that have ended or not started.
func (r *reader) state(status uint32, reason byte) string {
	const scanned, waiting = 0x1000, 4 // see _Gscan and _Gwaiting in runtime2.go
	status &^= scanned
	if status == waiting && reason != 0 && r.reasons != 0 {
		if _, known := r.states[reason]; !known {
			r.states[reason] = r.text(r.reasons + 16*uint64(reason))
		}
		if state := r.states[reason]; state != "" {
			return state
		}
	}
	return map[uint32]string{
		1: "runnable", 2: "running", 3: "syscall", 4: "waiting", 8: "copystack", 9: "preempted", 10: "leaked",
	}[status]
}
