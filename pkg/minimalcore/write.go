// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package minimalcore

import (
	"bytes"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"example.io/coredump/pkg/corefile"
)

const (
	headerSize, segmentSize = 64, 56
	// maxNotes limits the notes in bytes, and maxParts the parts of segments.
	maxNotes = 64 << 20
	maxParts = 1 << 20
)

// Write writes a core that contains the notes of the core r, which has size bytes, and of its
// memory only the selected pages. The core must be for a 64-bit little-endian machine.
func Write(w io.Writer, r io.ReaderAt, size int64, pages Pages) error {
	core, err := corefile.Open(r, size)
	if err != nil {
		return fmt.Errorf("read the headers of the core: %w", err)
	}
	info := core.CrashInfo()
	if info.Class != elf.ELFCLASS64 || info.Data != elf.ELFDATA2LSB {
		return errors.New("a minimal core can only be made of the core of a 64-bit little-endian program")
	}
	var segments []elf.ProgHeader
	for _, notes := range core.Notes() {
		if notes.Size > maxNotes {
			return fmt.Errorf("the notes of the core have %d bytes: at most %d are allowed", notes.Size, maxNotes)
		}
		segments = append(segments, elf.ProgHeader{Type: elf.PT_NOTE, Off: uint64(notes.Offset), Filesz: uint64(notes.Size)})
	}
	selected := slices.Sorted(maps.Keys(pages))
	for _, s := range core.Segments() {
		available := max(0, min(s.Size, size-s.Offset)) // the core can be truncated
		segments = append(segments, split(elf.ProgHeader{
			Type: elf.PT_LOAD, Flags: s.Flags, Off: uint64(s.Offset), Vaddr: s.Start, Filesz: uint64(available), Memsz: s.End - s.Start,
		}, selected)...)
		if len(segments) > maxParts {
			return errors.New("the core is damaged: its segments overlap")
		}
	}
	if len(segments) >= math.MaxUint16 { // debuggers do not need those without content
		segments = slices.DeleteFunc(segments, func(s elf.ProgHeader) bool { return s.Filesz == 0 })
	}
	if len(segments) >= math.MaxUint16 {
		return fmt.Errorf("the minimal core would have %d segments: at most %d are allowed", len(segments), math.MaxUint16-1)
	}
	if _, err := w.Write(headers(info.Machine, segments)); err != nil {
		return err
	}
	for _, s := range segments {
		if _, err := io.Copy(w, io.NewSectionReader(r, int64(s.Off), int64(s.Filesz))); err != nil {
			return fmt.Errorf("copy the memory at %#x: %w", s.Vaddr, err)
		}
	}
	return nil
}

// split returns a segment as several: those with selected pages, and those without content between
// them. pages are sorted.
func split(s elf.ProgHeader, pages []int64) (all []elf.ProgHeader) {
	add := func(from, to uint64, selected bool) {
		part := s
		part.Vaddr = s.Vaddr + from
		part.Off = s.Off + from
		part.Memsz = to - from
		part.Filesz = 0
		if selected {
			part.Filesz = to - from
		}
		if to > from {
			all = append(all, part)
		}
	}
	first, _ := slices.BinarySearch(pages, int64(s.Off)/pageSize)
	start := uint64(0)
	end := uint64(0) // of the selected part that begins at start
	for _, page := range pages[first:] {
		// Some programs write memory at offsets that are not aligned.
		into := page*pageSize - int64(s.Off)
		from := uint64(max(0, into)) &^ (pageSize - 1)
		if from >= s.Filesz {
			break
		}
		if from > end {
			add(start, end, true)
			add(end, from, false)
			start = from
		}
		end = min(s.Filesz, uint64(into+2*pageSize-1)&^(pageSize-1))
	}
	add(start, end, true)
	add(end, max(s.Filesz, s.Memsz), false)
	return all
}

// headers returns the ELF header and the program headers. The content of the segments follows in
// their order.
func headers(machine elf.Machine, segments []elf.ProgHeader) []byte {
	var b bytes.Buffer
	h := elf.Header64{
		Type: uint16(elf.ET_CORE), Machine: uint16(machine), Version: uint32(elf.EV_CURRENT), Phoff: headerSize,
		Ehsize: headerSize, Phentsize: segmentSize, Phnum: uint16(len(segments)),
	}
	copy(h.Ident[:], elf.ELFMAG)
	h.Ident[elf.EI_CLASS] = byte(elf.ELFCLASS64)
	h.Ident[elf.EI_DATA] = byte(elf.ELFDATA2LSB)
	h.Ident[elf.EI_VERSION] = byte(elf.EV_CURRENT)
	_ = binary.Write(&b, binary.LittleEndian, h) // a bytes.Buffer returns no errors
	offset := uint64(headerSize + len(segments)*segmentSize)
	for _, s := range segments {
		_ = binary.Write(&b, binary.LittleEndian, elf.Prog64{
			Type: uint32(s.Type), Flags: uint32(s.Flags), Off: offset, Vaddr: s.Vaddr, Filesz: s.Filesz, Memsz: s.Memsz, Align: 1,
		})
		offset += s.Filesz
	}
	return b.Bytes()
}
