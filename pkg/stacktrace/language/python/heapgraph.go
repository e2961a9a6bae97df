// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import "example.io/coredump/pkg/stacktrace"

// relation says how a node belongs to its parent, and what node.label contains.
type relation uint8

const (
	// internal is a step that a program does not write, such as that to the content of a cell.
	internal relation = iota
	// item is a key or a value of a small collection.
	item
	// sampled is a slot of a large collection. It is no object: the key and the value are its
	// children.
	sampled
	// member has the offset in the struct of the parent.
	member
	// module, attribute and local have the address of their name.
	module
	attribute
	local
	// call has the address of a code object. The node is a frame, and the variables are its
	// children.
	call
)

// node is an object. Its parent is the node through which the search has found it first. Nodes
// refer to each other by their indexes. The root is 0, and a parent precedes its children.
type node struct {
	address, label uint64
	// class is nil for the root and for calls. A sampled slot has that of its value.
	class  *class
	parent int32
	// slot is the nearest sampled slot on the way to the root, or 0. scope is the nearest one that
	// also contains all known references to the object.
	slot, scope int32
	references  uint32
	// bytes includes the share of the node in small objects without pointers, such as strings.
	bytes    float32
	relation relation
}

// edge is a further reference to a node below a sampled slot.
type edge struct{ from, to int32 }

// sample is a large collection, of which the search has read taken slots.
type sample struct {
	table
	node  int32
	taken uint64
}

// graph contains the objects that the variables of a process reach.
type graph struct {
	objects
	nodes []node
	// expanded is the number of nodes whose pointers the search has followed.
	expanded int
	// found contains the nodes by their addresses. A __dict__ has the node of its owner.
	found   map[uint64]int32
	edges   []edge
	samples []sample
	// codeNames contains the addresses of the names in the functions among the first named nodes.
	codeNames map[uint64]bool
	named     int
}

// newGraph returns an empty graph, or nil if the version of Python is not supported.
func newGraph(memory stacktrace.Memory, symbols map[string]uint64, l limits) *graph {
	cache := &pages{source: memory, work: l.work}
	r, err := newReader(&stacktrace.Process{Memory: cache}, symbols)
	if err != nil {
		return nil
	}
	return &graph{
		reader: r, pages: cache, minor: r.minorVersion(symbols), classes: map[uint64]*class{},
		nodes: make([]node, 1, l.nodes), found: map[uint64]int32{}, codeNames: map[uint64]bool{},
	}
}

// reset forgets the objects and the pages, but keeps their memory and the count of the work.
func (g *graph) reset() {
	g.nodes = g.nodes[:1]
	g.expanded = 0
	g.edges = g.edges[:0]
	g.samples = g.samples[:0]
	clear(g.found)
	g.forget()
}

// exhausted reports whether the search has reached a limit.
func (g *graph) exhausted() bool {
	limit := cap(g.nodes)
	return g.work <= 0 || g.Budget <= 0 || len(g.classes) == maxClasses ||
		len(g.nodes) == limit || len(g.edges) >= limit || len(g.samples) >= limit/16
}

// add adds a node, and returns its index. It returns 0 if the graph is exhausted.
func (g *graph) add(n node) int32 {
	if g.exhausted() {
		return 0
	}
	g.work -= nodeWork
	index := int32(len(g.nodes))
	n.slot = g.nodes[n.parent].slot
	if n.relation == sampled {
		n.slot = index
	}
	n.scope = n.slot
	g.nodes = append(g.nodes, n)
	return index
}

// follow records that a node refers to an address, if an object is there.
func (g *graph) follow(from int32, at uint64, r relation, label uint64) {
	if !isPointer(at) || g.exhausted() {
		return
	}
	g.work -= pointerWork
	if to, ok := g.found[at]; ok {
		g.link(from, to)
		return
	}
	c := g.classOf(at)
	if c == nil {
		return
	}
	n := node{address: at, label: label, class: c, parent: from, references: max(g.references(at), 1), relation: r}
	n.bytes = g.size(at, c)
	if c.isLeaf() && n.bytes < largeObject {
		g.nodes[from].bytes += n.bytes / float32(n.references)
		return
	}
	if c.kind == lruLinkKind {
		n.references = 1 // the other one belongs to the linked list of the same cache
	}
	g.found[at] = g.add(n)
}

// link records a further reference to a node.
func (g *graph) link(from, to int32) {
	n := &g.nodes[to]
	if n.scope == 0 {
		return // it counts once in any case
	}
	g.edges = append(g.edges, edge{from, to})
	for other := g.nodes[from].slot; n.scope != other; g.work-- {
		if n.scope > other {
			n.scope = g.outerSlot(n.scope)
		} else {
			other = g.outerSlot(other)
		}
	}
}

// outerSlot returns the nearest sampled slot above a node, or 0.
func (g *graph) outerSlot(at int32) int32 { return g.nodes[g.nodes[at].parent].slot }
