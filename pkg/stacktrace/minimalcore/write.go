// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package minimalcore

import (
	"cmp"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"maps"
	"math"
	"slices"

	"example.io/coredump/pkg/corefile"
)

const (
	// maxNotes limits the notes in bytes, and maxParts the parts of segments.
	maxNotes = 64 << 20
	maxParts = 1 << 20
	// missing marks the offset of left-out content. It is replaced with the end of the file, so
	// that debuggers report the memory as missing. gdb shows zeros for a segment without content.
	missing = math.MaxUint64
)

// Write writes a core that contains the notes of the core r, which has size bytes, and of its
// memory only the selected pages. It masks the values of the environment. The core must be for a
// 64-bit little-endian machine.
func Write(w io.Writer, r io.ReaderAt, size int64, pages Pages) error {
	core, err := corefile.Open(r, size)
	if err != nil {
		return fmt.Errorf("read the headers of the core: %w", err)
	}
	if !core.Header().Encodable() {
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
			Type: elf.PT_LOAD, Flags: s.Flags, Off: uint64(s.Offset), Vaddr: s.Start, Filesz: uint64(s.Size), Memsz: s.End - s.Start,
		}, uint64(available), selected)...)
		if len(segments) > maxParts {
			return errors.New("the core is damaged: its segments overlap")
		}
	}
	startStrings, err := core.RemainingStartStrings()
	if err != nil {
		return fmt.Errorf("find the environment: %w", err)
	}
	startStrings = append(startStrings, argumentsIn(core.CommandLine(), startStrings)...)
	return writeSegments(w, newMaskedFile(r, startStrings), core.Header().Machine, segments)
}

// split returns a segment as several: those with selected pages, the missing ones between them,
// and the end for which the segment has no content. The core contains the first available bytes of
// the segment. pages are sorted.
func split(s elf.ProgHeader, available uint64, pages []int64) (all []elf.ProgHeader) {
	add := func(from, to uint64, selected bool) {
		part := s
		part.Vaddr = s.Vaddr + from
		part.Off = s.Off + from
		part.Memsz = to - from
		part.Filesz = min(to, s.Filesz) - from
		if !selected {
			part.Off = missing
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
		if from >= available {
			break
		}
		if from > end {
			add(start, end, true)
			add(end, from, false)
			start = from
		}
		end = min(available, uint64(into+2*pageSize-1)&^(pageSize-1))
	}
	add(start, end, true)
	add(end, s.Filesz, false)
	add(s.Filesz, s.Memsz, false)
	return all
}

// writeSegments writes the headers, and the content of the segments in their order. Segments with
// the same content share it, as those for unused memory do.
func writeSegments(w io.Writer, r io.ReaderAt, machine elf.Machine, segments []elf.ProgHeader) error {
	type content struct{ offset, size uint64 }
	written := map[content]uint64{} // the offset in the new core
	var contents []io.Reader
	end := uint64(corefile.HeadersSize(len(segments)))
	for _, s := range segments {
		c := content{s.Off, s.Filesz}
		if _, ok := written[c]; !ok && s.Off != missing {
			written[c] = end
			end += s.Filesz
			contents = append(contents, io.NewSectionReader(r, int64(s.Off), int64(s.Filesz)))
		}
	}
	for i, s := range segments {
		segments[i].Off = cmp.Or(written[content{s.Off, s.Filesz}], end)
		segments[i].Align = 1
	}
	if _, err := w.Write(corefile.EncodeHeaders(machine, segments)); err != nil {
		return err
	}
	if _, err := io.Copy(w, io.MultiReader(contents...)); err != nil {
		return fmt.Errorf("copy the memory: %w", err)
	}
	return nil
}
