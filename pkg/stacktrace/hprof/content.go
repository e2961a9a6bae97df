// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

// content is a class below the end of a path. For example, if the path ends at the map Shop.CACHE,
// the class Order of its values is a content.
type content struct {
	class *class
	// samples counts those at or below its objects.
	samples int
	// open is the number of its objects on the way to the current node of a walk.
	open int
}

// entryType returns the class that keeps more than two thirds of a sum, or "". Libraries
// wrap the objects of an application, so it returns the innermost one, which keeps the least.
func (f *forest) entryType(s sum) string {
	name := ""
	least := s.samples
	for _, c := range f.contents(s.holders) {
		fills := 3*c.samples > 2*s.samples
		isHolder := c.class.name == s.holders[0].end().class.name
		isGeneral := c.class.inJDK() || c.class.isArray() // any data consists of these
		if fills && !isHolder && !isGeneral && c.samples <= least {
			name = word(c.class.shortName())
			least = c.samples
		}
	}
	return name
}

// contents returns the classes at and below the ends of holders, outer ones first.
func (f *forest) contents(holders []holder) (all []*content) {
	// A list is too deep for recursion. The walk enters a node at i, and leaves it at -i.
	var pending []int32
	for _, h := range holders {
		pending = append(pending, h.end().nodes...)
	}
	byName := map[string]*content{}
	for len(pending) > 0 {
		i := pending[len(pending)-1]
		pending = pending[:len(pending)-1]
		if i < 0 {
			byName[f.graph.nodes[-i].class.name].open--
			continue
		}
		k := f.graph.nodes[i].class
		c := byName[k.name]
		if c == nil {
			c = &content{class: k}
			byName[k.name] = c
			all = append(all, c)
		}
		if c.open++; c.open == 1 {
			c.samples += int(f.branches[i].samples)
		}
		pending = f.appendChildren(append(pending, -i), i)
	}
	return all
}
