// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

const (
	// maxNodes and maxEdges limit the graph, to about 30 MiB with its forest.
	maxNodes, maxEdges = 200_000, 480_000
	// A node is light if it leads to less than one in lightShare samples. Referrers of light nodes
	// may only fill three quarters of the graph, and each sample gets allowance of them in a pass.
	lightShare, allowance = 100, 32
	// maxAlike limits the referrers of a node that have the same field, and maxReferrers all of
	// them. Both double with each breadth of the node, up to maxBreadth.
	maxAlike, maxReferrers, maxBreadth = 2, 16, 3
	// longRun is the number of steps by the same field that show a linked list.
	longRun = 12
)

// none is the index of no node and no edge.
const none = 0

// graph contains the samples, and some of the objects that lead to them.
type graph struct {
	dump  *dump
	nodes []node
	edges []edge
	// index contains the nodes by their object.
	index map[uint64]int32
	// known contains the objects of index, and roots those with a root.
	known, roots *filter

	// pass is the number of the current pass, and used contains the part of each allowance that it
	// has used.
	pass uint8
	used [maxSamples]uint8
	// lists are the linked lists that the current pass follows.
	lists []*list
	// references and special belong to the current chunk.
	references []reference
	special    []specialRoot
}

// node is an object.
type node struct {
	class *class
	root  *root
	// via contains the first two fields on the way from the node to its sample. run is the number
	// of steps for which such fields have repeated.
	via [2]*field
	// referrers is the first edge to the node.
	referrers int32
	// samples is how often the object was picked. load estimates the samples that may still get a
	// better root through the node. Without any, its referrers are not needed.
	samples, load int16
	// origin is the index of the sample from which the search has reached the node.
	origin int16
	run    uint8
	// fresh is the last pass that may have missed referrers, because the node was new or the graph
	// full.
	fresh uint8
	// refused is true if a referrer was left out, which more breadth would admit.
	refused bool
	breadth uint8
}

// edge is a reference to a node, or a piece of a list. next is the next edge to that node.
type edge struct {
	from, next int32
	field      *field
}

// filter is a set of objects that is quick, but can contain objects that were not added. IDs are
// addresses, so objects that are close in the file share lines of the processor's cache.
type filter [1 << 17]uint64

func (f *filter) bit(object uint64) (word *uint64, mask uint64) {
	position := object>>3 + object>>26*4099
	return &f[position/64%uint64(len(f))], 1 << (position % 64)
}

func (f *filter) add(object uint64) {
	word, mask := f.bit(object)
	*word |= mask
}

func (f *filter) mayHave(object uint64) bool {
	word, mask := f.bit(object)
	return *word&mask != 0
}

func newGraph(d *dump) *graph {
	// Growing tables would need twice the memory. A reference has 8 bytes, and an object over 16.
	g := &graph{
		dump: d, nodes: make([]node, 1, min(maxNodes, d.size/16+1)), edges: make([]edge, 1, min(maxEdges, d.size/idSize+1)),
		index: map[uint64]int32{}, known: &filter{}, roots: &filter{},
	}
	for _, r := range d.roots {
		g.roots.add(r.object)
	}
	for origin, s := range d.samples {
		i := g.find(s.object)
		if i == none {
			i = g.add(s.object, node{class: s.class, origin: int16(origin)})
		}
		g.nodes[i].samples++
	}
	return g
}

// find returns the node of an object, or none.
func (g *graph) find(object uint64) int32 {
	if !g.known.mayHave(object) {
		return none
	}
	return g.index[object]
}

// rootOf is like dump.rootOf, but quicker.
func (g *graph) rootOf(object uint64) *root {
	if !g.roots.mayHave(object) {
		return nil
	}
	return g.dump.rootOf(object)
}

// add adds a node for an object, and returns its index.
func (g *graph) add(object uint64, n node) int32 {
	n.root = g.rootOf(object)
	if n.class.stackSizeAt != 0 {
		n.root = &root{kind: virtualStack}
	}
	n.fresh = g.pass
	i := int32(len(g.nodes))
	g.nodes = append(g.nodes, n)
	g.index[object] = i
	g.known.add(object)
	return i
}

// link adds a reference to the graph if it is needed, and reports whether its origin is a new node.
// isPiece is true for a piece of a list.
func (g *graph) link(r *reference, isPiece bool) bool {
	i := g.index[r.to]
	to := &g.nodes[i]
	if to.load == 0 || to.root.isFinal() || r.from == r.to {
		return false
	}
	from := g.find(r.from)
	isNew := from == none
	continues := !isPiece && to.isContinuedBy(r)
	if isNew && continues && to.run >= longRun { // a later pass follows the list
		return false
	}
	alike, admitted := g.admits(to, r, from)
	if !admitted {
		return false
	}
	if !g.reserve(to, isNew) {
		to.fresh = g.pass
		return false
	}
	if alike == 0 {
		r.field.first++
	} else if !isPiece {
		r.field.further++
	}
	if isNew {
		n := node{class: r.class, via: [2]*field{r.field, to.via[0]}, load: to.load, origin: to.origin}
		if continues {
			n.run = to.run + 1
		}
		from = g.add(r.from, n)
	}
	g.edges = append(g.edges, edge{from, g.nodes[i].referrers, r.field})
	g.nodes[i].referrers = int32(len(g.edges) - 1)
	return isNew
}

// isContinuedBy reports whether a reference to a node repeats the steps of a list. Its links are
// fields of one class, or alternate between two classes.
func (n *node) isContinuedBy(r *reference) bool {
	if r.field != n.via[1] || r.field.name == 0 {
		return false
	}
	alternates := r.class != n.class && n.via[0].name != 0
	return r.field == n.via[0] || alternates
}

// admits reports whether a node accepts another referrer, with the node from. It also returns the
// number of its referrers with the same field.
func (g *graph) admits(to *node, r *reference, from int32) (alike int, admitted bool) {
	if r.field.isShared() && from == none && to.breadth == 0 {
		to.refused = true
		return 0, false
	}
	all := 0
	for e := to.referrers; e != none; e = g.edges[e].next {
		if g.edges[e].from == from {
			return 0, false
		}
		if all++; g.edges[e].field == r.field {
			alike++
		}
	}
	limit := maxAlike << to.breadth
	if from != none { // it needs no node, and can show a back link
		limit += maxAlike
	}
	admitted = alike < limit && all < maxReferrers<<to.breadth
	to.refused = to.refused || !admitted
	return alike, admitted
}

// reserve reports whether the graph has space for an edge to a node, and for a new referrer.
func (g *graph) reserve(to *node, isNew bool) bool {
	quarters := 4
	if g.isLight(to.load) {
		quarters = 3
		if isNew {
			if g.used[to.origin] == allowance {
				return false
			}
			g.used[to.origin]++
		}
	}
	return len(g.edges) < maxEdges/4*quarters && (!isNew || len(g.nodes) < maxNodes/4*quarters)
}

func (g *graph) isLight(samples int16) bool { return int(samples)*lightShare < len(g.dump.samples) }
