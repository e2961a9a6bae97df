// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"debug/elf"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/pkg/node/capture/process"
)

// region is a part of a mapping that belongs in the core.
type region struct {
	span
	mapping *process.Mapping
}

// used returns an upper bound for the bytes of the region in memory or in the swap space.
func (r region) used() int64 { return min(r.size(), int64(r.mapping.Resident)) }

// unused reports whether the region certainly consists of zeros.
func (r region) unused() bool { return r.mapping.Kind == heldcore.Anonymous && r.mapping.Resident == 0 }

// filter is the content of /proc/PID/coredump_filter; see core(5).
type filter uint64

const (
	anonymousPrivate filter = 1 << iota
	anonymousShared
	filePrivate
	fileShared
	elfHeaders
	hugePrivate
	hugeShared
)

// readFilter returns the filter of the process, or ErrGone if its thread no longer has any memory.
func (s *Snapshot) readFilter() (filter, error) {
	text, err := s.process.Read("coredump_filter", 32)
	if err != nil {
		return 0, fmt.Errorf("read coredump_filter: %w", err)
	}
	if len(text) == 0 {
		return 0, ErrGone
	}
	f, err := strconv.ParseUint(strings.TrimSpace(string(text)), 16, 64)
	if err != nil {
		return 0, fmt.Errorf("read coredump_filter: %w", err)
	}
	return filter(f), nil
}

// selectRegions returns the memory that the kernel would dump, sorted by address.
func (s *Snapshot) selectRegions(mappings []process.Mapping) (regions []region, err error) {
	f, err := s.readFilter()
	if err != nil {
		return nil, err
	}
	r := s.newReader()
	defer r.close()
	for i := range mappings {
		m := &mappings[i]
		selected := region{span{m.Start, m.End}, m}
		switch kind := s.classify(m); {
		case kind&f != 0, m.Path == "[vdso]":
		case kind&filePrivate != 0 && f&elfHeaders != 0 && r.hasELFHeader(m):
			selected.end = m.Start + pageSize
		default:
			continue
		}
		if m.Kind != heldcore.Remote {
			regions = append(regions, selected)
			continue
		}
		present, err := r.presentParts(selected) // others are unchanged, and to load them could block
		if err != nil {
			return nil, err
		}
		regions = append(regions, present...)
	}
	return regions, nil
}

// classify returns the bits of the filter that select a mapping, as vma_dump_size in fs/coredump.c
// does. No bit selects memory with MADV_DONTDUMP, or that of a device.
func (s *Snapshot) classify(m *process.Mapping) filter {
	switch {
	case m.Has("dd"), m.Kind == heldcore.Hidden:
		return 0
	case m.Has("ht") && m.Has("sh"):
		return hugeShared
	case m.Has("ht"):
		return hugePrivate
	case m.Kind == heldcore.Anonymous && m.Resident == 0 && !m.Has("rd"): // only reserved
		return 0
	case m.Kind == heldcore.Anonymous:
		return anonymousPrivate
	}
	switch regular, linked := s.process.StatMapping(m); {
	case !regular:
		return 0
	case m.Has("sh") && linked:
		return fileShared
	case m.Has("sh"):
		return anonymousShared
	case m.Written:
		return anonymousPrivate | filePrivate
	}
	return filePrivate
}

// presentParts returns the parts of a region that the page tables contain.
func (r *reader) presentParts(whole region) (parts []region, err error) {
	add := func(run span, state corefile.PageState, _ bool) error {
		switch last := len(parts) - 1; {
		case state != corefile.PagePresent:
		case last >= 0 && parts[last].end == run.start:
			parts[last].end = run.end
		default:
			parts = append(parts, region{run, whole.mapping})
		}
		return nil
	}
	for block := range whole.blocks() {
		if err := r.eachRun(block, add); err != nil {
			return nil, err
		}
	}
	return parts, nil
}

func (r *reader) hasELFHeader(m *process.Mapping) bool {
	if m.Offset != 0 || !m.Has("rd") {
		return false
	}
	b, err := r.read(m, span{m.Start, m.Start + pageSize}, false)
	return err == nil && bytes.HasPrefix(b, []byte(elf.ELFMAG))
}

// omitProtected removes the regions that a protection key hides, or may hide, from the first
// thread. After a crash, the kernel applies the keys of the crashing thread.
func (m *moment) omitProtected() error {
	if !slices.ContainsFunc(m.regions, func(r region) bool { return r.mapping.Key != 0 }) {
		return nil
	}
	b := m.headOnly()
	head, err := corefile.Open(bytes.NewReader(b), int64(len(b)))
	if err != nil {
		return fmt.Errorf("read the protection keys: %w", err)
	}
	readable := heldcore.ReadableKeys(head)
	m.regions = slices.DeleteFunc(m.regions, func(r region) bool { return !readable(r.mapping.Key) })
	return nil
}
