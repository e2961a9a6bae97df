// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
)

const (
	// maxPaths and maxPathBytes limit the number and the total size of the paths of mapped files.
	// Files with code can use twice as much, so that data files do not displace them.
	maxPaths     = 1 << 14
	maxPathBytes = 1 << 20
	// maxPath limits the length of each path: PATH_MAX and the suffix deleted.
	maxPath = 4096 + 16
	// deleted is the suffix that the kernel adds to the path of a file that was removed or
	// replaced.
	deleted = " (deleted)"
)

// readMappings reads the note NT_FILE. It returns only errors of the source.
func (p *headParser) readMappings(n *note) error {
	m := &p.mappings
	f := &p.headers.format
	long := int64(f.long)
	b, err := p.read(n.desc, int(2*long))
	if err != nil {
		return err
	}
	m.seen = true
	count := f.address(b)
	unit := f.address(b[long:])
	if count > uint64(n.size/(3*long)) {
		p.err = cmp.Or(p.err, fmt.Errorf("the core file is damaged: its list of mapped files has %d bytes, too few for %d files",
			n.size, count))
		return nil
	}
	at := n.desc + 2*long
	paths := at + int64(count)*3*long
	m.cut = count > maxKept
	m.all = make([]mapping, 0, min(count, maxKept))
	for ; len(m.all) < cap(m.all); at += 3 * long {
		if b, err = p.read(at, int(3*long)); err != nil {
			return err
		}
		m.all = append(m.all, mapping{start: f.address(b), end: f.address(b[long:]), off: f.address(b[2*long:])})
	}
	m.scale(unit)
	if err := p.readPaths(paths, n.desc+n.size); err != nil {
		return err
	}
	m.finish(p.segments)
	return nil
}

// scale converts the offsets to bytes. They are in units of the page size, except in cores of
// Breakpad's minidump-2-core. That program writes bytes, so all offsets are multiples of the page
// size.
func (m *mappings) scale(unit uint64) {
	if !slices.ContainsFunc(m.all, func(a mapping) bool { return unit > 0 && a.off%unit != 0 }) {
		return
	}
	for i := range m.all {
		m.all[i].off *= unit
	}
}

// readPaths reads the paths of the mappings, which are between two offsets.
func (p *headParser) readPaths(at, end int64) error {
	m := &p.mappings
	m.byPath = map[string]*file{}
	var path, previous []byte
	unnamed := 0 // the first of the mappings with the previous path that has no file yet
	for named := 0; at < end && named < len(m.all); {
		b, err := p.read(at, int(min(end-at, scratch)))
		if err != nil {
			return err
		}
		at += int64(len(b))
		for len(b) > 0 && named < len(m.all) {
			text, rest, ended := bytes.Cut(b, []byte{0})
			path = append(path, text[:min(len(text), maxPath-len(path))]...)
			b = rest
			if !ended {
				continue
			}
			if !bytes.Equal(path, previous) {
				unnamed = named
			}
			// Only the second mapping of a library shows that it has code.
			for f := p.fileOf(path, &m.all[named]); f != nil && unnamed <= named; unnamed++ {
				m.all[unnamed].file = f
			}
			previous = append(previous[:0], path...)
			path = path[:0]
			named++
		}
	}
	return nil
}

// fileOf returns the file of a mapping with a path, or nil if there are too many. The files of the
// crash location and of the executable are kept even above the limits.
func (c *Core) fileOf(path []byte, at *mapping) *file {
	m := &c.mappings
	if f := m.byPath[string(path)]; f != nil {
		return f
	}
	factor := 1
	if pr := &c.process; at.contains(pr.crashed().regs.pc) || at.contains(pr.phdr) || at.contains(pr.entry) {
		factor = 3
	} else if code, _ := c.segments.executable(at.start, at.end); code {
		factor = 2
	}
	if len(m.files) >= factor*maxPaths || m.texts+len(path) > factor*maxPathBytes {
		m.cut = m.cut || factor > 1
		return nil
	}
	f := &file{Path: strings.TrimSuffix(string(path), deleted)}
	m.files = append(m.files, f)
	m.byPath[string(path)] = f
	m.texts += len(path)
	return f
}
