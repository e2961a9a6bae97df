// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile

import (
	"debug/elf"
	"math"
)

// machine describes struct elf_prstatus of an architecture. Its common part is in
// include/linux/elfcore.h. The registers have the layout of PTRACE_GETREGS; see struct
// user_regs_struct or struct pt_regs in arch/*/include.
type machine struct {
	// tid and regs are the offsets of pr_pid and pr_reg.
	tid, regs int
	// reg is the length of a register in bytes.
	reg int
	registerIndexes
	// record is the offset from fp of a frame record: the frame pointer of the caller, then the
	// return address.
	record int
	// addressBits is the number of bits of an address in user space. The higher bits of a return
	// address may contain a signature (PAC).
	addressBits uint
	// codeFirst is true if si_code comes before si_errno.
	codeFirst bool
}

// registerIndexes contains the indexes of registers in pr_reg. fp and lr are 0 if the machine does
// not have them. All are 0 if the machine is unknown.
type registerIndexes struct{ pc, sp, fp, lr int }

var indexes = map[elf.Machine]registerIndexes{
	elf.EM_X86_64:    {pc: 16, sp: 19, fp: 4},
	elf.EM_386:       {pc: 12, sp: 15, fp: 5},
	elf.EM_AARCH64:   {pc: 32, sp: 31, fp: 29, lr: 30},
	elf.EM_ARM:       {pc: 15, sp: 13, lr: 14},
	elf.EM_PPC:       {pc: 32, sp: 1, lr: 36},
	elf.EM_PPC64:     {pc: 32, sp: 1, lr: 36},
	elf.EM_S390:      {pc: 1, sp: 17, lr: 16},
	elf.EM_RISCV:     {pc: 0, sp: 2, fp: 8, lr: 1},
	elf.EM_LOONGARCH: {pc: 33, sp: 3, fp: 22, lr: 1},
	elf.EM_MIPS:      {pc: 34, sp: 29, lr: 31},
}

func machineOf(h Header) machine {
	narrow := h.Class == elf.ELFCLASS32
	m := machine{tid: 32, regs: 112, reg: 8, addressBits: 64, registerIndexes: indexes[h.Machine]}
	if narrow {
		m = machine{tid: 24, regs: 72, reg: 4, addressBits: 32, registerIndexes: indexes[h.Machine]}
	}
	switch h.Machine {
	case elf.EM_X86_64:
		m.reg = 8 // also with 32-bit addresses (x32)
		m.addressBits = 57
	case elf.EM_AARCH64:
		m.addressBits = 48
	case elf.EM_S390:
		if narrow {
			m.addressBits = 31
		}
	case elf.EM_RISCV, elf.EM_LOONGARCH:
		m.record = -2 * m.reg
	case elf.EM_MIPS:
		m.codeFirst = true
		if narrow {
			m.registerIndexes = registerIndexes{pc: 40, sp: 35, lr: 37}
		}
	}
	return m
}

// known reports whether the layout of the registers is known.
func (m *machine) known() bool { return m.sp > 0 }

// registers contains the registers of a thread that are needed to find its frames.
type registers struct{ pc, sp, fp, lr uint64 }

// registers reads the registers from a struct elf_prstatus. They are 0 if it is too short.
func (m *machine) registers(f *format, status []byte) (r registers) {
	reg := func(n int) uint64 {
		at := m.regs + n*m.reg
		if at+m.reg > len(status) {
			return 0
		}
		return word(f.ByteOrder, status[at:], m.reg)
	}
	if !m.known() {
		return r
	}
	r.pc = reg(m.pc)
	r.sp = reg(m.sp)
	if m.addressBits == 31 {
		r.pc = m.stripAddress(r.pc) // the highest bit is the addressing mode
	}
	if m.fp > 0 {
		r.fp = reg(m.fp)
	}
	if m.lr > 0 {
		r.lr = reg(m.lr)
	}
	return r
}

// stripAddress clears the bits that do not belong to the address.
func (m *machine) stripAddress(a uint64) uint64 { return a & (math.MaxUint64 >> (64 - m.addressBits)) }
