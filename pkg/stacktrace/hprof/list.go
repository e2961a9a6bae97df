// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

import (
	"cmp"
	"slices"
)

const (
	// maxPieces limits the pieces of all lists together, to about 16 MiB.
	maxPieces = 200_000
	// maxLists limits the kinds of lists that one pass follows.
	maxLists = 4
)

// list follows all linked lists with the same links through one pass, in whatever order the file
// has them. It joins the links to pieces, and forgets the objects within a piece. Pieces end at the
// nodes of the graph, and so become its edges.
//
// Following a list object by object would need thousands of passes: the threads of a garbage
// collector take turns in copying it, each to another place.
type list struct {
	fields [2]*field
	// pieces contains each piece by its last object, and ends that object by the first one.
	pieces map[uint64]piece
	ends   map[uint64]uint64
}

// piece is a part of a list, without its last object. class and field are those of the first link.
type piece struct {
	from  uint64
	class *class
	field *field
}

// beginLists selects the lists in which the heaviest nodes wait.
func (g *graph) beginLists() {
	var waiting []*node
	for i := range g.nodes {
		if n := &g.nodes[i]; n.waitsForList() {
			waiting = append(waiting, n)
		}
	}
	slices.SortStableFunc(waiting, func(a, b *node) int { return cmp.Compare(b.load, a.load) })
	for _, n := range waiting {
		if n.via[0].list == nil && n.via[1].list == nil && len(g.lists) < maxLists {
			l := &list{n.via, map[uint64]piece{}, map[uint64]uint64{}}
			g.lists = append(g.lists, l)
			n.via[0].list = l
			n.via[1].list = l
		}
		if n.via[1].list != nil {
			n.run++
		}
	}
}

// waitsForList reports whether a node is in a list that no pass has followed from there.
func (n *node) waitsForList() bool { return n.run == longRun && n.load > 0 && !n.root.isFinal() }

// addLink adds a link to its list.
func (g *graph) addLink(r reference) {
	l := r.field.list
	if before, ok := l.pieces[r.from]; ok && !g.endsPieces(r.from) {
		l.remove(before.from, r.from)
		r = reference{before.from, r.to, before.class, before.field}
	}
	if end, ok := l.ends[r.to]; ok && !g.endsPieces(r.to) {
		l.remove(r.to, end)
		r.to = end
	}
	if limit := maxPieces / len(g.lists); max(len(l.pieces), len(l.ends)) >= limit {
		// Most pieces that are far from a node are now lost. The next pass has the other direction,
		// and so loses others.
		g.linkPieces(l)
	}
	l.pieces[r.to] = piece{r.from, r.class, r.field}
	l.ends[r.from] = r.to
}

// endsPieces reports whether an object must not disappear within a piece.
func (g *graph) endsPieces(object uint64) bool {
	return g.find(object) != none || g.rootOf(object) != nil
}

func (l *list) remove(from, to uint64) {
	delete(l.ends, from)
	delete(l.pieces, to)
}

// linkPieces adds the pieces that lead to nodes to the graph, and removes all pieces.
func (g *graph) linkPieces(l *list) {
	var ends []uint64
	for end := range l.pieces {
		if g.find(end) != none {
			ends = append(ends, end)
		}
	}
	slices.Sort(ends) // the result must not depend on the order of a map
	for ; len(ends) > 0; ends = ends[1:] {
		p, ok := l.pieces[ends[0]]
		if ok && g.link(&reference{p.from, ends[0], p.class, p.field}, true) {
			ends = append(ends, p.from)
		}
	}
	clear(l.pieces)
	clear(l.ends)
}

// endLists completes the lists at the end of a pass.
func (g *graph) endLists() {
	for _, l := range g.lists {
		g.linkPieces(l)
		l.fields[0].list = nil
		l.fields[1].list = nil
	}
	g.lists = nil
}
