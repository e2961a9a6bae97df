// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile

import (
	"bytes"
	"cmp"
	"debug/elf"
	"slices"
	"strings"
)

const (
	maxLibraries = 4 << 10
	// maxDynamic limits the number of entries that are read from a dynamic section.
	maxDynamic = 256
	dtDebug    = 21 // DT_DEBUG
)

// loadedFile is an ELF file that was found in the memory, not in the note NT_FILE.
type loadedFile struct {
	*file
	mappings []mapping
	dynamic  uint64 // address of its dynamic section; 0 if it is not known
}

// allMappings returns the mappings, including those of the executable and its libraries if the note
// NT_FILE is missing; see ListsFiles. Some programs do not write it either.
func (c *Core) allMappings() *mappings {
	m := &c.mappings
	name := c.programPath()
	loaded := c.loaded
	if c.process.phdr != 0 && name != "" && m.executable(&c.process) == nil {
		loaded = append([]loadedFile{c.loadedExecutable(name)}, loaded...)
	}
	if loaded == nil {
		return m
	}
	n := &mappings{sorted: true, all: slices.Clone(m.all), files: slices.Clone(m.files)}
	for _, l := range loaded {
		n.all = append(n.all, l.mappings...)
		n.files = append(n.files, l.file)
	}
	slices.SortStableFunc(n.all, func(a, b mapping) int { return cmp.Compare(a.start, b.start) })
	return n
}

// loadedExecutable returns the executable. If the core does not contain its first page, it has a
// single mapping, from that page to the end of the segment with the entry point.
func (c *Core) loadedExecutable(name string) loadedFile {
	base := c.process.phdr &^ (firstPage - 1)
	l := loadedAt(base, c.regions.program.bytes, name)
	if l.mappings == nil {
		l.Start = base
		l.mappings = []mapping{{start: base, end: max(base+firstPage, c.regions.textEnd), file: l.file, exec: true}}
	}
	return l
}

// loadedAt returns the file with its first page at an address.
func loadedAt(base uint64, page []byte, name string) loadedFile {
	l := loadedFile{file: &file{Path: name, page: pageELF}}
	i, _ := readImage(page)
	first := i.segment(func(h *elf.ProgHeader) bool { return h.Off == 0 })
	if first == nil {
		return l
	}
	l.BuildID = i.buildID
	for _, h := range i.headers {
		start := base + h.Vaddr - first.Vaddr // modulo 2^64
		switch h.Type {
		case elf.PT_LOAD:
			into := h.Off % firstPage
			l.mappings = append(l.mappings, mapping{
				start: start - into, end: addLimited(start, h.Memsz), off: h.Off - into, file: l.file, exec: h.Flags&elf.PF_X != 0,
			})
		case elf.PT_DYNAMIC:
			l.dynamic = start
		}
	}
	l.Start = slices.MinFunc(l.mappings, func(a, b mapping) int { return cmp.Compare(a.start, b.start) }).start
	return l
}

// readLibraries finds the libraries of the process if the core has no NT_FILE.
func (c *Core) readLibraries() {
	if c.mappings.seen {
		return
	}
	c.linkMap(func(base uint64, name string) {
		if !strings.Contains(name, "/") || c.mappings.at(base) != nil {
			return // the executable has no name, the vDSO no path, and SetFiles has added the others
		}
		if l := loadedAt(base, c.memoryAt(base, firstPage), name); l.mappings != nil {
			c.loaded = append(c.loaded, l)
		}
	})
}

// Libraries returns the paths of the mapped libraries, by their names in the list that the dynamic
// linker maintains for debuggers. They differ if the name is a symbolic link. Libraries reads the
// list from the memory of the process.
func (c *Core) Libraries() map[string]string {
	paths := map[string]string{}
	c.guard(func() {
		c.linkMap(func(base uint64, name string) {
			if f := c.mappings.fileAt(base); f != nil && f.Start == base && name != "" {
				paths[name] = f.Path
			}
		})
	})
	return paths
}

// linkMap calls visit for each entry of the list that the dynamic linker maintains for debuggers;
// see struct r_debug in link.h.
func (c *Core) linkMap(visit func(base uint64, name string)) {
	f := &c.headers.format
	words := func(a uint64, n int) []uint64 {
		b := c.memoryAt(a, n*f.long)
		all := make([]uint64, len(b)/f.long)
		for i := range all {
			all[i] = f.address(b[i*f.long:])
		}
		return all
	}
	if c.process.phdr == 0 {
		return
	}
	var debug uint64
	for d := words(c.loadedExecutable("").dynamic, 2*maxDynamic); len(d) >= 2 && d[0] != 0 && debug == 0; d = d[2:] {
		if d[0] == dtDebug {
			debug = d[1]
		}
	}
	r := words(debug, 2) // the version, and the first struct link_map
	if len(r) < 2 {
		return
	}
	next := r[1]
	for left, text := maxLibraries, 2*maxPathBytes; left > 0 && text > 0; left-- { // the list may be a ring
		l := words(next, 4) // address, name, dynamic section, next
		if len(l) < 4 {
			return
		}
		next = l[3]
		name, _, _ := bytes.Cut(c.memoryAt(l[1], maxPath), []byte{0})
		text -= len(name)
		visit(l[0], string(name))
	}
}
