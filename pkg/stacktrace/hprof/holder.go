// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

import (
	"cmp"
	"slices"
)

// maxSteps limits the length of a path. Only a linked list reaches it.
const maxSteps = 200

// holder is a path from a root to an object that holds many samples. Each line of this example
// is a step:
//
//	Shop.LAST ─▶ Item
//	    cart  ─▶ Cart          climbs: all items link back to their cart
//	    rules ─▶ HashMap
//	    table ─▶ Node[]        inside
//	    []    ─▶ Node          inside
//	    next  ─▶ Node          inside
//	    value ─▶ Rule          element
//	    first ─▶ Term          linked: the path ends here, because the next step repeats the class
//	    next  ─▶ Term
//
// Its label is Shop.LAST.cart.rules[] > Rule.first.
type holder struct {
	root *root
	// steps begins with the object of the root.
	steps   []step
	samples int
	// linked is true if the path ends at a node of a linked structure, such as a tree.
	linked bool
	// climbs is true if the root reaches the samples through a back link.
	climbs bool
}

// end returns the last step.
func (h holder) end() step { return h.steps[len(h.steps)-1] }

// isDoubtful reports whether the root may only visit a structure. From there,
// the links of that structure can lead to all of it.
func (h holder) isDoubtful() bool { return h.climbs || h.linked && !h.root.isFinal() }

// step is an object on a path, or several that have the same path.
type step struct {
	// field refers to the objects. It is nil in the first step.
	field   *field
	class   *class
	nodes   []int32
	samples int
	// inside is true for a part of a collection, and element for what such a part refers to.
	inside, element bool
}

// findHolders sets holders, from the nodes that begin a tree at a root.
func (f *forest) findHolders(roots []int32) {
	type name struct {
		kind         rootKind
		class, field uint64
	}
	for _, s := range f.groups(roots, func(i int32) name {
		r := f.graph.nodes[i].root
		if r.class == nil {
			return name{kind: r.kind}
		}
		return name{r.kind, r.class.nameID, r.name} // several loaders can have the same class
	}) {
		f.descend(f.graph.nodes[s.nodes[0]].root, []step{s})
	}
	slices.SortStableFunc(f.holders, func(a, b holder) int {
		return cmp.Or(cmp.Compare(b.samples, a.samples), cmp.Compare(len(a.steps), len(b.steps)))
	})
	// Paths through different insides end at the same collection.
	var distinct []holder
	for _, h := range f.holders {
		if !slices.ContainsFunc(distinct, h.isWithin) {
			distinct = append(distinct, h)
		}
	}
	f.holders = distinct
}

// isWithin reports whether the path of h passes the end of another one.
func (h holder) isWithin(other holder) bool {
	end := len(other.steps) - 1
	return end < len(h.steps) && h.steps[end].nodes[0] == other.steps[end].nodes[0]
}

// groups joins the nodes with the same key and the same name of their class. It returns the groups
// that are large enough for a holder.
func (f *forest) groups[K comparable](nodes []int32, key func(int32) K) []step {
	type fullKey struct {
		key   K
		class string
	}
	var steps []step
	index := map[fullKey]int{}
	for _, i := range nodes {
		c := f.graph.nodes[i].class
		k := fullKey{key(i), c.name}
		if _, known := index[k]; !known {
			index[k] = len(steps)
			steps = append(steps, step{field: f.branches[i].field, class: c})
		}
		s := &steps[index[k]]
		s.nodes = append(s.nodes, i)
		s.samples += int(f.branches[i].samples)
	}
	return slices.DeleteFunc(steps, func(s step) bool { return s.samples*minShare < f.total })
}

// descend adds the holders at or below the end of a path. It continues while large children hold
// most of the samples.
func (f *forest) descend(r *root, path []step) {
	end := path[len(path)-1]
	var children []int32
	for _, i := range end.nodes {
		children = f.appendChildren(children, i)
	}
	type name struct {
		field   uint64
		element int32
	}
	large := f.groups(children, func(i int32) name {
		if field := f.branches[i].field.name; field != 0 {
			return name{field: field}
		}
		return name{element: i}
	})
	held := 0
	for _, s := range large {
		held += s.samples
	}
	if 2*held <= end.samples || len(path) == maxSteps {
		f.holders = append(f.holders, newHolder(r, slices.Clone(path)))
		return
	}
	for _, s := range large {
		f.descend(r, append(path, s))
	}
}

// newHolder returns the holder for a path, without the last steps if they are details of a
// collection or a linked structure. The comment of holder has an example.
func newHolder(r *root, path []step) holder {
	markInsides(path)
	linked := false
	climbs := r.visits || slices.ContainsFunc(path[1:], func(s step) bool { return s.field.isBackLink })
	for len(path) > 1 {
		last := len(path) - 1
		end := path[last]
		owner := path[last-1].class
		hasName := !end.element && end.field.name != 0
		repeats := func(s step) bool {
			sameField := hasName && s.field == end.field
			sameClass := s.class == end.class && !end.class.isCollection()
			return !s.inside && (sameClass || sameField)
		}
		earlier := slices.IndexFunc(path[:last], repeats)
		buffer := end.class.isArray() && (owner.isArray() || owner.inJDK())
		linkOfJDK := linked && end.class.inJDK() && owner.inJDK()
		switch {
		case end.inside, buffer, linkOfJDK:
			path = path[:last]
			linked = false
		case earlier >= 0:
			path = path[:earlier+1]
			linked = true
		default:
			return holder{r, path, end.samples, linked, climbs}
		}
	}
	return holder{r, path, path[0].samples, linked, climbs}
}

// markInsides sets inside and element for each step.
func markInsides(path []step) {
	var collection *class
	for i := range path {
		s := &path[i]
		if collection != nil {
			direct := path[i-1].class == collection
			s.inside = s.class.isPartOf(collection) || direct && s.class.isCollection() // as the map in a HashSet
			s.element = !s.inside && !direct
		}
		switch {
		case s.class.isCollection():
			collection = s.class
		case !s.inside:
			collection = nil
		}
	}
}
