// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

const (
	// smallTable is the number of slots up to which a collection is read at once.
	smallTable = 16
	// maxAttributes is the number of attributes above which a __dict__ counts as a collection.
	maxAttributes = 4 << 10
	// maxStruct is the number of bytes of a struct that are searched for pointers.
	maxStruct = 2 << 10
)

// walk follows all pointers, but only those in size slots of each large collection. It goes breadth
// first, so that paths are short. It reports whether it has read all slots.
func (g *graph) walk(size uint64) (complete bool) {
	complete = true
	for next := 0; !g.exhausted(); {
		switch {
		case next < len(g.samples):
			s := &g.samples[next]
			g.extend(s, size)
			complete = complete && s.taken == s.slots
			next++
		case g.expanded < len(g.nodes):
			g.expand(int32(g.expanded))
			g.expanded++
		default:
			return complete
		}
	}
	return false
}

// extend reads further slots of a sample, until it has size.
func (g *graph) extend(s *sample, size uint64) {
	for step := s.step(); s.taken < min(size, s.slots) && !g.exhausted(); {
		s.taken++
		g.work -= pointerWork
		if key, value := g.slot(&s.table, s.taken*step%s.slots); value != 0 {
			slot := g.add(node{parent: s.node, relation: sampled, class: g.classOf(value)})
			g.follow(slot, value, internal, 0)
			g.follow(slot, key, internal, 0)
		}
	}
}

// expand follows the pointers of a node.
func (g *graph) expand(from int32) {
	n := g.nodes[from]
	if n.relation == call {
		g.followLocals(from, n.address, n.label)
		return
	}
	// The process can have freed the object meanwhile.
	if n.address == 0 || n.class.isLeaf() || g.classOf(n.address) != n.class {
		return
	}
	g.followAttributes(from, n.address, n.class)
	g.followTable(from, g.table(n.address, n.class))
	switch n.class.kind {
	case typeKind, moduleKind:
	case generatorKind, frameKind:
		g.followFrame(from, n.address, n.class)
	case functionKind: // func_globals, and func_defaults to func_closure, of PyFunctionObject
		globals := g.objectSize
		defaults := g.objectSize + 40
		if g.minor < 10 {
			globals += 8
			defaults -= 24
		}
		g.followStruct(from, globals, globals+8)
		g.followStruct(from, defaults, defaults+24)
	case lruLinkKind: // without prev and next of lru_list_elem in Modules/_functoolsmodule.c
		g.followStruct(from, g.objectSize+16, n.class.size)
	case strKind, dictKind, listKind, tupleKind, dequeKind, setKind: // only what a subclass adds
		g.followStruct(from, n.class.baseSize, n.class.size)
	default:
		g.followStruct(from, g.objectSize, n.class.size)
	}
}

// followStruct follows each word between two offsets that points to an object. That covers
// __slots__ and most types of C extensions.
func (g *graph) followStruct(from int32, start, end uint64) {
	n := &g.nodes[from]
	for offset := start; offset < min(end, maxStruct); offset += 8 {
		if offset != n.class.dict {
			g.follow(from, g.word(n.address+offset), member, offset)
		}
	}
}

func (g *graph) followTable(from int32, t table) {
	if t.linked {
		g.nodes[from].bytes += float32(t.bytes)
	} else if t.slots > 0 { // the indexes of a dict precede its entries
		end := t.values + t.slots*uint64(t.valueStride)
		g.nodes[from].bytes += g.resident(end-t.bytes, t.bytes)
	}
	if t.slots > smallTable {
		g.samples = append(g.samples, sample{table: t, node: from})
		return
	}
	for i := range t.slots {
		key, value := g.slot(&t, i)
		g.follow(from, value, item, 0)
		g.follow(from, key, item, 0)
	}
}

func (g *graph) followAttributes(from int32, at uint64, c *class) {
	dict, t := g.attributes(at, c)
	if d := g.classOf(dict); d != nil && d.kind == dictKind {
		t = g.table(dict, d)
		if _, found := g.found[dict]; found || t.slots > maxAttributes {
			g.follow(from, dict, internal, 0)
			return
		}
		if g.references(dict) > 1 {
			g.found[dict] = from
		}
		g.nodes[from].bytes += g.size(dict, d)
	}
	g.nodes[from].bytes += float32(min(t.bytes, largeObject))
	for i := range min(t.slots, maxAttributes) {
		name, value := g.slot(&t, i)
		g.follow(from, value, attribute, name)
	}
}
