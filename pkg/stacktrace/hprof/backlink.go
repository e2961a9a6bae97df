// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

// maxClimb limits the steps from an owner to a part that links back, as through a collection.
const maxClimb = 8

// markBackLinks finds the back links by which a root reaches many samples, and marks the roots
// whose objects have one. It reports whether that outdates the forest.
//
// A back link, such as the parent in a tree, is a field by which several objects refer to the same
// one, and which mostly points up in the forest. Fields of the JDK have too many uses for that.
func (f *forest) markBackLinks() (marked bool) {
	g := f.graph
	balance := map[*field]int{}
	for _, b := range f.branches {
		hasRoot := b.state == settled || b.state == rooted
		if !hasRoot || b.parent == none || g.isLight(b.samples) {
			continue
		}
		isShared := b.field.name != 0 && b.field.further > 0
		if isShared && !g.nodes[b.parent].class.inJDK() {
			balance[b.field] = 0
		}
	}
	for i, b := range f.branches {
		for e := g.nodes[i].referrers; e != none; e = g.edges[e].next {
			link := g.edges[e]
			switch _, suspect := balance[link.field]; {
			case !suspect:
			case link.from == b.parent:
				balance[link.field] -= 2
			case f.isBelow(link.from, int32(i)):
				balance[link.field]++
			}
		}
	}
	for i := range g.nodes {
		for e := g.nodes[i].referrers; e != none; e = g.edges[e].next {
			link := g.edges[e]
			if n, suspect := balance[link.field]; suspect && n >= 0 && !link.field.isBackLink {
				link.field.isBackLink = true
				marked = true
			}
			if !link.field.isBackLink {
				continue
			}
			if marked { // below a final root, it got no more referrers
				g.nodes[i].fresh = g.pass
			}
			if from := &g.nodes[link.from]; from.root != nil && !from.root.visits {
				from.root.visits = true
				marked = true
			}
		}
	}
	return marked
}

// isBelow reports whether a node is at most maxClimb steps below another one.
func (f *forest) isBelow(i, top int32) bool {
	for n := 0; n < maxClimb && i != none && i != top; n++ {
		i = f.branches[i].parent
	}
	return i == top
}
