// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"encoding/binary"
	"math"

	"golang.org/x/sys/unix"
)

// registers has the layout of struct user_regs_struct.
type registers unix.PtraceRegs

// otherSets are the registers that registers lacks.
var otherSets = []int{unix.NT_X86_XSTATE}

// Machine code that programs contain: a system call before the end of a function, and what signal
// handlers return to, which is restore_rt in C libraries.
var (
	syscallCode   = []byte("\x0f\x05\xc3")                         // syscall; ret
	sigreturnCode = []byte("\x48\xc7\xc0\x0f\x00\x00\x00\x0f\x05") // mov $15, %rax; syscall
)

func (r *registers) stackPointer() uint64 { return r.Rsp }

func (r *registers) programCounter() *uint64 { return &r.Rip }

// threadDescriptor returns the address range that contains the struct pthread of the C library.
func (t *thread) threadDescriptor() (from, size uint64) { return t.registers.Fs_base, 4096 }

// setCall lets the thread execute a system call at an address. -1 keeps the kernel from restarting
// the system call that it has interrupted.
func (r *registers) setCall(at, number uint64, args [5]uint64) {
	r.Rip = at
	r.Rax = number
	r.Orig_rax = ^uint64(0)
	r.Rdi = args[0]
	r.Rsi = args[1]
	r.Rdx = args[2]
	r.R10 = args[3]
	r.R8 = args[4]
}

func (r *registers) result() int64 { return int64(r.Rax) }

// setBlocked sets the registers of a thread that does not stop, from /proc/<pid>/syscall.
func (r *registers) setBlocked(number uint64, args [6]uint64, sp, pc uint64) {
	*r = registers{Orig_rax: number, Cs: 0x33, Ss: 0x2b, Eflags: 0x202, Rsp: sp, Rip: pc}
	r.Rdi = args[0]
	r.Rsi = args[1]
	r.Rdx = args[2]
	r.R10 = args[3]
	r.R8 = args[4]
	r.R9 = args[5]
}

// waits reports whether the kernel has interrupted a system call that it restarts when the thread
// continues. The result is then one of the codes ERESTARTSYS to ERESTARTNOHAND, and
// ERESTART_RESTARTBLOCK, of include/linux/errno.h.
func (r *registers) waits() bool {
	code := -int64(r.Rax)
	return int64(r.Orig_rax) >= 0 && (code >= 512 && code <= 514 || code == 516)
}

// frame returns the stack that lets a thread continue with the registers after a function returns
// to it, as after a signal handler. at is the address of the stack. See struct rt_sigframe in
// arch/x86/include/asm/sigframe.h, and restore_sigcontext in arch/x86/kernel/signal_64.c.
func (r registers) frame(at, sigreturn, mask uint64, others [][]byte) []byte {
	if r.waits() {
		r.Rip = r.Rip - 2
		r.Rax = r.Orig_rax
	}
	const (
		flags     = 7   // UC_FP_XSTATE, UC_SIGCONTEXT_SS, UC_STRICT_RESTORE_SS
		keepStack = 3   // an invalid value, so that the kernel keeps the alternate signal stack
		floats    = 448 // after the struct rt_sigframe
	)
	var b bytes.Buffer
	put := func(words ...uint64) { _ = binary.Write(&b, binary.LittleEndian, words) }
	put(sigreturn, flags, 0, 0, keepStack, 0)
	put(r.R8, r.R9, r.R10, r.R11, r.R12, r.R13, r.R14, r.R15, r.Rdi, r.Rsi, r.Rbp, r.Rbx, r.Rdx, r.Rax, r.Rcx, r.Rsp, r.Rip)
	put(r.Eflags, r.Cs&0xffff|r.Ss<<48, 0, 0, 0, 0)
	var state uint64
	if len(others) > 0 {
		state = (at + floats + 63) &^ 63
	}
	put(state, 0, 0, 0, 0, 0, 0, 0, 0, mask)
	if state == 0 {
		return b.Bytes()
	}
	b.Write(make([]byte, int(state-at)-b.Len()))
	begin := b.Len()
	b.Write(others[0])
	// The struct _fpx_sw_bytes describes the size of the XSAVE area.
	size := uint32(len(others[0]))
	binary.LittleEndian.PutUint32(b.Bytes()[begin+464:], 0x46505853)
	binary.LittleEndian.PutUint32(b.Bytes()[begin+468:], size+4)
	binary.LittleEndian.PutUint64(b.Bytes()[begin+472:], math.MaxUint64)
	binary.LittleEndian.PutUint32(b.Bytes()[begin+480:], size)
	_ = binary.Write(&b, binary.LittleEndian, uint32(0x46505845))
	return b.Bytes()
}

// setReturn prepares the registers for a return from the function with syscallCode to a frame.
func (r *registers) setReturn(syscall, frame, _ uint64) {
	r.Rip = syscall + 2
	r.Rsp = frame
	r.Orig_rax = ^uint64(0)
}
