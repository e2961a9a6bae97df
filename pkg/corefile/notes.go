// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile

import (
	"bytes"
	"cmp"
	"fmt"
)

// Types of notes; see core(5), elf(5) and include/uapi/linux/elf.h.
const (
	ntPrstatus = 1
	ntPrpsinfo = 3
	ntAuxv     = 6
	ntSiginfo  = 0x53494749
	ntFile     = 0x46494c45
	ntARMTLS   = 0x401
	// ntDelveThread describes a thread in cores that delve writes on machines other than amd64. It
	// contains the thread ID, the program counter, the stack pointer and the frame pointer, 64 bits
	// each.
	ntDelveThread = 0x444c5654
)

// note is a note. name and size are the lengths of its name and of its description, which begins at
// the offset desc.
type note struct {
	kind             uint32
	name, desc, size int64
}

// readNotes reads the notes of a segment. It returns only errors of the source.
func (p *headParser) readNotes(s noteSegment) error {
	const header = 12
	f := &p.headers.format
	pad := func(n int64) int64 { return (n + s.align - 1) &^ (s.align - 1) }
	for at := s.start; s.end-at >= header; {
		b, err := p.read(at, header)
		if err != nil {
			return err
		}
		n := note{kind: f.Uint32(b[8:]), name: int64(f.Uint32(b)), size: int64(f.Uint32(b[4:]))}
		n.desc = at + pad(header+n.name)
		if n.desc+n.size > s.end {
			p.err = cmp.Or(p.err, fmt.Errorf("the core file is damaged: the note at offset %d has %d bytes, but only %d remain",
				at, n.desc+n.size-at-header, s.end-at-header))
			return nil
		}
		if p.relevant(&n) {
			name, err := p.read(at+header, int(n.name))
			if err != nil {
				return err
			}
			if name := string(bytes.TrimRight(name, "\x00")); name == "CORE" || name == "" {
				if err := p.readNote(&n); err != nil {
					return err
				}
			}
		}
		at = min(at+pad(n.desc-at+n.size), s.end) // the padding of the last one may be missing
	}
	return nil
}

// relevant reports whether the parser reads a note. Of notes that should occur once, it reads the
// first.
func (p *headParser) relevant(n *note) bool {
	if n.name > 8 {
		return false
	}
	switch n.kind {
	case ntPrstatus:
		return n.size >= int64(p.machine.tid+4)
	case ntPrpsinfo:
		return !p.process.hasInfo
	case ntSiginfo:
		return n.size >= 24
	case ntAuxv:
		return p.process.phdr == 0
	case ntFile:
		return n.size >= 2*int64(p.headers.long) && !p.mappings.seen
	case ntDelveThread:
		return n.size >= 32 && n.name == 0
	}
	return false
}

// readNote reads the description of a note, or its first scratch bytes.
func (p *headParser) readNote(n *note) error {
	if n.kind == ntFile {
		return p.readMappings(n)
	}
	b, err := p.read(n.desc, int(min(n.size, scratch)))
	if err != nil {
		return err
	}
	f := &p.headers.format
	m := &p.machine
	pr := &p.process
	switch n.kind {
	case ntPrstatus:
		pr.addThread(threadStatus{
			tid: int64(int32(f.Uint32(b[m.tid:]))), signal: int32(int16(f.Uint16(b[12:]))), regs: m.registers(f, b),
			status: n.desc,
		})
	case ntDelveThread:
		pr.addThread(threadStatus{
			tid: int64(f.Uint64(b)), regs: registers{pc: f.Uint64(b[8:]), sp: f.Uint64(b[16:]), fp: f.Uint64(b[24:])},
		})
	case ntSiginfo:
		s := siginfo{signal: int32(f.Uint32(b)), code: int32(f.Uint32(b[8:]))}
		if m.codeFirst {
			s.code = int32(f.Uint32(b[4:]))
		}
		s.address = f.address(b[8+f.long:]) // after three ints, aligned
		pr.snapshot = pr.snapshot || s.code == siQueue && f.long == 8 && len(b) >= 28 && f.Uint32(b[24:]) == SnapshotMark
		pr.addSiginfo(s)
	case ntPrpsinfo:
		p.processInfo(b)
	case ntAuxv:
		pr.auxv = n.desc
		pr.auxvSize = n.size
		for ; len(b) >= 2*f.long; b = b[2*f.long:] {
			pr.setAuxiliary(f.address(b), f.address(b[f.long:]))
		}
	}
	return nil
}

// processInfo reads a struct elf_prpsinfo. The lengths of pr_flag, pr_uid and pr_gid follow from
// its size.
func (p *headParser) processInfo(b []byte) {
	pid := map[int]int{136: 24, 128: 16, 124: 12}[len(b)]
	if pid == 0 {
		return
	}
	// On 64-bit machines other than amd64, Breakpad and coredumper write only 16 bits for pr_uid
	// and pr_gid. The name then begins at the offset of pr_sid, so that the value there exceeds
	// PID_MAX_LIMIT.
	if sid := p.headers.Uint32(b[pid+12:]); len(b) == 136 && sid > 1<<22 {
		pid = 20
	}
	text := func(b []byte) string {
		b, _, _ = bytes.Cut(b, []byte{0})
		return string(b)
	}
	pr := &p.process
	pr.hasInfo = true
	pr.pid = int64(int32(p.headers.Uint32(b[pid:])))
	pr.comm = text(b[pid+16 : pid+32])
	pr.args = text(b[pid+32 : pid+112])
}
