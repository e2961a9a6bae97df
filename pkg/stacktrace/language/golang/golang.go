// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package golang finds the functions, goroutines and heap profiles of Go programs. It supports
// programs that were built with Go 1.20 to 1.27 for amd64 and arm64, also without symbols and debug
// information.
//
// Go programs always contain the table that their own stack traces use, the pclntab. Its format is
// described by the packages runtime, internal/abi and debug/gosym of Go.
package golang

import (
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// program is a module that was written in Go. It reads the tables from the file when it needs them,
// and keeps none of them in memory.
type program struct {
	file    stacktrace.Reader
	bias    uint64
	machine elf.Machine
	layout  *layout

	// quantum is the size of the smallest instruction in bytes.
	quantum uint64
	// count is the number of functions.
	count int
	// Addresses in the file: the names of functions, the offsets of the names of files, these
	// names, the tables of values by program counter, and the functions.
	names, fileOffsets, files, values, functions uint64
	// text is the address of the first function, and inlined the base of the tables of inlined
	// calls.
	text, inlined uint64
	// data and bss contain the variables with pointers, and plainData the initialized ones without.
	data, bss, plainData section
}

type section struct{ start, end uint64 }

// VersionError is the error for a version of Go that has no known layout.
type VersionError struct {
	// minor is the result of minorVersion.
	minor int
}

// Error returns a text that records contain, and that cause.Unsupported recognizes.
func (e VersionError) Error() string {
	if e.minor == 0 {
		return "this build of Go is not supported: its version is unknown, or older than 1.18"
	}
	return fmt.Sprintf("version 1.%d of Go is not supported", e.minor)
}

// runtime returns a value for stacktrace.Heap.UnsupportedRuntime.
func (e VersionError) runtime() string {
	if e.minor == 0 {
		return "this build of Go"
	}
	return fmt.Sprintf("Go 1.%d", e.minor)
}

// open returns the Go program in a module, or nil if the module has no Go functions.
//
// It returns an error if the program is damaged or was built with an unsupported version of Go.
// Some linkers other than those of Go and GNU leave the addresses out of the files of PIE programs.
// These programs are not supported.
func open(m *stacktrace.Module) (*program, error) {
	if m.File == nil {
		return nil, nil
	}
	info := m.File.Section(".go.buildinfo")
	if info == nil || info.ReaderAt == nil { // Sections marked as compressed have no ReaderAt.
		return nil, nil
	}
	if machines[m.File.Machine] == nil {
		return nil, fmt.Errorf("read Go program: %v is not supported", m.File.Machine)
	}
	minor := minorVersion(info)
	l := layouts[minor]
	if l == nil {
		return nil, fmt.Errorf("read Go program: %w", VersionError{minor})
	}
	p := &program{file: stacktrace.Reader{Memory: m, Budget: maxRead}, bias: m.Bias, machine: m.File.Machine, layout: l}
	start, err := p.header(m.File)
	if err != nil {
		return nil, fmt.Errorf("read functions of Go program: %w", err)
	}
	for _, s := range m.File.Progs {
		if s.Type != elf.PT_LOAD || s.Flags&elf.PF_W == 0 {
			continue
		}
		// runtime.moduledata begins with pointers to the header and to the names of the functions.
		for at, w := range words(&p.file, s.Vaddr, s.Vaddr+s.Filesz) {
			if w[0] == start && w[1] == p.names {
				return p, p.moduleData(at)
			}
		}
	}
	return nil, errors.New("read functions of Go program: runtime.firstmoduledata was not found")
}

// minorVersion returns N for a program that was built with Go 1.N, or 0 if it is unknown. See
// debug/buildinfo for the format of the section.
func minorVersion(info *elf.Section) int {
	const header, inline = 32, 2
	b := make([]byte, header+64)
	n, _ := info.ReadAt(b, 0)
	if n <= header || b[15]&inline == 0 {
		return 0
	}
	minor := 0
	if _, version, found := strings.Cut(string(b[header:n]), "go1."); found {
		_, _ = fmt.Sscanf(version, "%d", &minor)
	}
	return minor
}

// header finds and reads runtime.pcHeader, and returns its address.
func (p *program) header(f *elf.File) (uint64, error) {
	// The magic number of Go 1.20, two zero bytes, the quantum and the size of pointers.
	const magic, quantums = 0x08_00_0000_fffffff1, 0x00_ff_0000_00000000
	// The linker of C programs can add the table to .data.rel.ro.
	for _, name := range []string{".gopclntab", ".data.rel.ro.gopclntab", ".data.rel.ro"} {
		s := f.Section(name)
		if s == nil {
			continue
		}
		for at, w := range words(&p.file, s.Addr, s.Addr+s.Size) {
			if w[0]&^quantums != magic {
				continue
			}
			b := p.file.Bytes(at, 72)
			if b == nil {
				return 0, errors.New("the function table (pclntab) is damaged")
			}
			word := func(i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }
			p.quantum = uint64(b[6])
			p.count = int(min(word(1), maxFunctions))
			p.names = at + word(4)
			p.fileOffsets = at + word(5)
			p.files = at + word(6)
			p.values = at + word(7)
			p.functions = at + word(8)
			return at, nil
		}
	}
	return 0, errors.New("the function table (pclntab) was not found")
}

// moduleData reads runtime.moduledata. Its other fields are the same since Go 1.20.
func (p *program) moduleData(at uint64) error {
	b := p.file.Bytes(at, 44*8)
	if b == nil {
		return errors.New("read functions of Go program: runtime.firstmoduledata is damaged")
	}
	// The words of moduledata in runtime/symtab.go: 22 text, and the beginnings and ends of
	// 24 noptrdata, 26 data and 28 bss.
	word := func(i int) uint64 { return binary.LittleEndian.Uint64(b[8*i:]) }
	p.text = word(22)
	p.inlined = word(p.layout.inlined)
	p.plainData = section{word(24), word(25)}
	p.data = section{word(26), word(27)}
	p.bss = section{word(28), word(29)}
	return nil
}
