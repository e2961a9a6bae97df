// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

import (
	"cmp"
	"slices"
	"strings"
)

// rootKind is a kind of root. Those that a developer recognizes best come first.
type rootKind uint8

const (
	virtualStack rootKind = iota + 1 // the frames of a virtual thread, wherever it waits
	staticField
	threadLocal
	finalizerQueue
	variable
	staticFieldOfJDK
	visitor // only a rank
	thread
	variableOfJDK
	classLoader
	otherRoot
)

// root is a reason for which the JVM keeps an object.
type root struct {
	object uint64
	// class and name are those of a static field, or of the method with a variable. For a
	// thread-local value, they are those of the static field with its ThreadLocal, if there is one.
	class *class
	name  uint64
	// depth is the number of frames that have called the method.
	depth int32
	kind  rootKind
	// visits is true if the object has a back link, and so is a part of a larger structure.
	visits bool
}

// rank returns the kind by which a root is compared.
func (r *root) rank() rootKind {
	if r.visits {
		return max(r.kind, visitor)
	}
	return r.kind
}

// compare orders roots, the best one first. An outer method has a variable for longer than the
// methods that it calls.
func (r *root) compare(other *root) int {
	return cmp.Or(cmp.Compare(r.rank(), other.rank()), cmp.Compare(r.kind, other.kind), cmp.Compare(r.depth, other.depth))
}

// isFinal reports whether a root is so good that the search looks for no other. r can be nil.
func (r *root) isFinal() bool { return r != nil && r.rank() < variable }

// root returns the root that an item describes.
func (s *stacks) root(item []byte) root {
	r := root{object: id(item[1:]), kind: otherRoot}
	switch item[0] {
	case tagThread:
		r.kind = thread
	case tagLocal: // tag, object, thread, index of the frame
		stack := s.distinct[s.byThread[uint32(u4(item[9:]))]]
		if i := u4(item[13:]); i < int64(len(stack)) && stack[i].class != nil {
			r = root{object: r.object, class: stack[i].class, name: stack[i].name, depth: int32(len(stack) - 1 - int(i)), kind: variable}
			if r.class.inJDK() {
				r.kind = variableOfJDK
			}
		}
	}
	return r
}

// staticRoot returns the root for the value of a static field.
func (d *dump) staticRoot(object uint64, c *class, name uint64) root {
	switch {
	case strings.HasPrefix(d.words[name], "<"): // the JVM has added the field
		return root{object: object, kind: otherRoot}
	case c.inJDK():
		return root{object: object, class: c, name: name, kind: staticFieldOfJDK}
	}
	return root{object: object, class: c, name: name, kind: staticField}
}

func (d *dump) addRoot(r root) {
	if r.object != 0 && d.spend(rootCost) {
		d.roots = append(d.roots, r)
	}
}

// rootOf returns the best root that holds an object directly, or nil.
func (d *dump) rootOf(object uint64) *root {
	i, found := slices.BinarySearchFunc(d.roots, object, func(r root, object uint64) int { return cmp.Compare(r.object, object) })
	if !found {
		return nil
	}
	return &d.roots[i]
}

// threadLocalRoot returns the root for a value of the ThreadLocal key.
func (d *dump) threadLocalRoot(key uint64) *root {
	r := &root{kind: threadLocal}
	if s := d.rootOf(key); s != nil && (s.kind == staticField || s.kind == staticFieldOfJDK) {
		r.class = s.class
		r.name = s.name
	}
	return r
}
