// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package waits

import (
	"debug/elf"
	"encoding/binary"

	"example.io/coredump/pkg/stacktrace"
)

// state says whether a thread waits.
type state int

const (
	unknown state = iota
	running
	waiting
)

// systemCall is a system call that can wait.
type systemCall struct {
	// amd64 and arm64 are its numbers, or -1.
	amd64, arm64 int64
	// text is what it waits for, or "" for futex(2).
	text string
}

const noCall = -1

var systemCalls = []systemCall{
	{202, 98, ""}, // futex

	{0, 63, stacktrace.WaitData}, {19, 65, stacktrace.WaitData}, {17, 67, stacktrace.WaitData}, // read, readv, pread64
	{45, 207, stacktrace.WaitData}, {47, 212, stacktrace.WaitData}, // recvfrom, recvmsg
	{299, 243, stacktrace.WaitData},                               // recvmmsg
	{1, 64, stacktrace.WaitSpace}, {20, 66, stacktrace.WaitSpace}, // write, writev
	{44, 206, stacktrace.WaitSpace}, {46, 211, stacktrace.WaitSpace}, // sendto, sendmsg
	{307, 269, stacktrace.WaitSpace},                                                 // sendmmsg
	{42, 203, "a connection"}, {43, 202, "a connection"}, {288, 242, "a connection"}, // connect, accept, accept4
	{7, noCall, "an event"}, {271, 73, "an event"}, {23, noCall, "an event"}, {270, 72, "an event"}, // poll, ppoll, select, pselect6
	{232, noCall, "an event"}, {281, 22, "an event"}, {441, 441, "an event"}, // epoll_wait, epoll_pwait, epoll_pwait2
	{426, 426, "an event"}, {208, 4, "an event"}, // io_uring_enter, io_getevents
	{35, 101, "a timer"}, {230, 115, "a timer"}, // nanosleep, clock_nanosleep
	{61, 260, stacktrace.WaitChild}, {247, 95, stacktrace.WaitChild}, // wait4, waitid
	{73, 32, stacktrace.WaitFileLock}, {72, 25, stacktrace.WaitFileLock}, // flock, fcntl
	{34, noCall, "a signal"}, {130, 133, "a signal"}, {128, 137, "a signal"}, // pause, rt_sigsuspend, rt_sigtimedwait
	{65, 193, stacktrace.WaitSemaphore}, {220, 192, stacktrace.WaitSemaphore}, // semop, semtimedop
	{70, 188, stacktrace.WaitMessage}, {243, 183, stacktrace.WaitMessage}, // msgrcv, mq_timedreceive
}

func (f *Finder) amd64() bool { return f.process.Machine == elf.EM_X86_64 }

// arguments returns the first four arguments of the system call in which a thread waits.
func (f *Finder) arguments(t *stacktrace.Thread) [4]uint64 {
	r := &t.Registers
	if f.amd64() {
		return [4]uint64{r[5], r[4], r[1], r[10]} // rdi, rsi, rdx, r10
	}
	return [4]uint64(r[:4])
}

// systemCall returns the system call in which a thread waits.
func (f *Finder) systemCall(t *stacktrace.Thread) (systemCall, state) {
	find := f.armCall
	if f.amd64() {
		find = amd64Call
	}
	number, s := find(t)
	if s != waiting {
		return systemCall{}, s
	}
	for _, c := range systemCalls {
		if f.amd64() && c.amd64 == number || !f.amd64() && c.arm64 == number {
			return c, waiting
		}
	}
	return systemCall{text: "the kernel"}, waiting
}

// amd64Call returns the number of the system call in which a thread of amd64 waits.
func amd64Call(t *stacktrace.Thread) (int64, state) {
	switch {
	case t.Syscall < 0:
		return 0, running
	case !interrupted(t.Registers[0]):
		return 0, unknown // the call has ended, or the thread did not respond
	}
	return t.Syscall, waiting
}

// interrupted reports whether a signal has interrupted a system call, according to its result. The
// signal that ends a process interrupts the calls of all threads; see include/linux/errno.h.
func interrupted(result uint64) bool {
	switch -int64(result) {
	case 4, 512, 513, 514, 516: // EINTR, ERESTARTSYS, ERESTARTNOINTR, ERESTARTNOHAND, ERESTART_RESTARTBLOCK
		return true
	}
	return false
}

// armCall returns the number of the system call in which a thread of arm64 waits. Unlike that of
// amd64, the kernel prepares the next start of a call before the process ends: the thread is again
// at the instruction, with all arguments. See do_signal in arch/arm64/kernel/signal.c.
func (f *Finder) armCall(t *stacktrace.Thread) (int64, state) {
	const svc, length = 0xd4000001, 4
	code := f.Bytes(t.Registers[32]-length, 2*length)
	if code == nil {
		return 0, unknown
	}
	before := binary.LittleEndian.Uint32(code)
	at := binary.LittleEndian.Uint32(code[length:])
	number := int64(t.Registers[8])
	switch {
	case at == svc, before == svc && interrupted(t.Registers[0]):
		return number, waiting
	case before == svc:
		return 0, unknown
	}
	return 0, running
}
