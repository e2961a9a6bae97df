// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"bytes"
	"debug/elf"
	"fmt"
	"slices"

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
