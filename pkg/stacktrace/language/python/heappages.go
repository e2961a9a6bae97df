// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import (
	"encoding/binary"
	"errors"

	"example.io/coredump/pkg/stacktrace"
)

// pageSize divides the size of pages on all machines. The cache has 16 MiB.
const pageSize, cachedPages = 4 << 10, 4 << 10

var errUnreadable = errors.New("the page is not in memory, or the search has reached its limit")

// pages caches the memory of a running process, and counts the work of a search.
type pages struct {
	source stacktrace.Memory
	// work is the rest of limits.work. Without any, only cached pages can be read.
	work  int
	slots [cachedPages]page
	// generation is that of the valid slots.
	generation int
	// none replaces the pages that are not cached when no work is left.
	none page
}

type page struct {
	generation         int
	number             uint64
	data               *[pageSize]byte
	readable, reloaded bool
}

func (p *pages) page(address uint64) *page {
	p.work--
	number := address / pageSize
	slot := &p.slots[number%cachedPages]
	if slot.number != number || slot.generation != p.generation {
		if p.work <= 0 {
			return &p.none
		}
		*slot = page{generation: p.generation, number: number, data: slot.data}
		p.load(slot)
	}
	return slot
}

// forget empties the cache.
func (p *pages) forget() { p.generation++ }

func (p *pages) load(slot *page) {
	if slot.data == nil {
		slot.data = new([pageSize]byte)
	}
	slot.readable = p.read(slot.data[:], slot.number*pageSize)
}

func (p *pages) read(b []byte, address uint64) bool {
	p.work -= pageWork
	return p.source.ReadMemory(b, address) == nil
}

// reload reads a page again, but only once while it is cached. It reports whether it has done so.
func (p *pages) reload(address uint64) bool {
	slot := p.page(address)
	if slot.reloaded || !slot.readable {
		return false
	}
	slot.reloaded = true
	p.load(slot)
	return true
}

// word returns the aligned word at an address, or 0. Unlike Reader.Word, it does not allocate.
func (p *pages) word(address uint64) uint64 {
	if slot := p.page(address); slot.readable {
		return binary.LittleEndian.Uint64(slot.data[address%pageSize&^7:])
	}
	return 0
}

// ReadMemory implements stacktrace.Memory.
func (p *pages) ReadMemory(b []byte, address uint64) error {
	for len(b) > 0 {
		slot := p.page(address)
		if !slot.readable {
			return errUnreadable
		}
		n := copy(b, slot.data[address%pageSize:])
		b = b[n:]
		address += uint64(n)
	}
	return nil
}

// resident estimates how many bytes of a buffer are in memory. The pages of bytes(n) or
// numpy.zeros(n) need none until they are used. This also removes most sizes that are damaged.
func (p *pages) resident(address, size uint64) float32 {
	const bytesPerProbe, maxProbes = 256 << 10, 32
	if size < largeObject {
		return float32(size)
	}
	probes := min(1+size/bytesPerProbe, maxProbes)
	part := size / probes
	var sum float32
	b := make([]byte, 1)
	for i := range probes {
		if p.read(b, address+i*part+part/2) {
			sum += float32(part)
		}
	}
	return sum
}
