// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// registers has the layout of struct user_pt_regs.
type registers unix.PtraceRegs

// otherSets are the registers that registers lacks.
var otherSets = []int{unix.NT_PRFPREG, unix.NT_ARM_TLS}

// Machine code that programs contain: a system call before the end of a function, and what signal
// handlers return to, which is __kernel_rt_sigreturn in the vDSO.
var (
	syscallCode   = []byte("\x01\x00\x00\xd4\xc0\x03\x5f\xd6") // svc #0; ret
	sigreturnCode = []byte("\x68\x11\x80\xd2\x01\x00\x00\xd4") // mov x8, #139; svc #0
)

func (r *registers) stackPointer() uint64 { return r.Sp }

func (r *registers) programCounter() *uint64 { return &r.Pc }

// threadDescriptor returns the address range that contains the struct pthread of the C library. It
// ends at the address in the register tpidr_el0.
func (t *thread) threadDescriptor() (from, size uint64) {
	const limit = 4096
	if len(t.others) < 2 || len(t.others[1]) < 8 {
		return 0, 0
	}
	return binary.LittleEndian.Uint64(t.others[1]) - limit, limit
}

// setCall lets the thread execute a system call at an address. It keeps x7, because the kernel
// ignores changes of x7 while a thread enters or leaves a system call; see report_syscall in
// arch/arm64/kernel/ptrace.c.
func (r *registers) setCall(at, number uint64, args [5]uint64) {
	r.Pc = at
	r.Regs[8] = number
	copy(r.Regs[:], args[:])
}

func (r *registers) result() int64 { return int64(r.Regs[0]) }

// setBlocked sets the registers of a thread that does not stop, from /proc/<pid>/syscall.
func (r *registers) setBlocked(number uint64, args [6]uint64, sp, pc uint64) {
	*r = registers{Sp: sp, Pc: pc}
	r.Regs[8] = number
	copy(r.Regs[:], args[:])
}

// frame returns the stack that lets a thread continue with the registers after a function returns
// to it, as after a signal handler. See struct rt_sigframe in arch/arm64/kernel/signal.c, and
// arch/arm64/include/uapi/asm/sigcontext.h. If the kernel has interrupted a system call, the
// registers already restart it.
func (r registers) frame(_, _, mask uint64, others [][]byte) []byte {
	const (
		siginfo   = 128
		keepStack = 3 // an invalid value, so that the kernel keeps the alternate signal stack
		context   = siginfo + 176
		reserved  = context + 288
		size      = reserved + 4096
	)
	b := make([]byte, size)
	put := func(at int, words ...uint64) { _, _ = binary.Encode(b[at:], binary.LittleEndian, words) }
	put(siginfo, 0, 0, 0, keepStack, 0, mask)
	put(context+8, r.Regs[:]...)
	put(context+8+31*8, r.Sp, r.Pc, r.Pstate)
	// A struct fpsimd_context, which the kernel requires. NT_PRFPREG has the same fields in another
	// order.
	const vectors = 512
	put(reserved, 0x46508001|528<<32)
	if len(others) > 0 && len(others[0]) >= vectors+8 {
		copy(b[reserved+8:], others[0][vectors:vectors+8])
		copy(b[reserved+16:], others[0][:vectors])
	}
	return b
}

// setReturn prepares the registers for a return from the function with syscallCode to a frame.
func (r *registers) setReturn(syscall, frame, sigreturn uint64) {
	r.Pc = syscall + 4
	r.Sp = frame
	r.Regs[30] = sigreturn
}
