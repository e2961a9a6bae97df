// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

import (
	"slices"
	"strings"
)

const (
	// A section with more than maxFields fields loses some in its middle.
	maxFields = 8
	// maxLeading is the number of fields that a label keeps before its last section.
	maxLeading = 3
	// elementMark stands for an element of a collection or an array.
	elementMark = "[]"
)

// label is the name of a holder, such as Shop.TENANTS[] > Tenant.queue.
type label struct {
	text string
	// classes are the full names of the classes with its fields, and of its type unless it ends
	// with a field. They distinguish holders with the same text.
	classes []string
}

func (l label) equals(other label) bool {
	return l.text == other.text && slices.Equal(l.classes, other.classes)
}

// section is a part of a path. The first one begins at the root. After each element, the next field
// of a class outside the JDK begins another one.
type section struct {
	// start is the class of the first object.
	start *class
	// fields are like ".queue", or elementMark.
	fields []string
	// owners contains the full name of the class for each field with a name.
	owners []string
}

// label returns the name of a holder. names contains the names of its fields and its method.
//
// In a framework, many long paths lead to the same object, and chance selects one. So the label has
// only the last section. A short path stays whole, because its beginning can have the only name
// from the application.
func (h holder) label(names map[uint64]string) (l label) {
	if h.root.kind == finalizerQueue {
		return label{text: "the queue of finalizers"}
	}
	sections := h.sections(names)
	last := sections[len(sections)-1]
	if h.root.class != nil {
		l.classes = []string{h.root.class.name}
	}
	for _, s := range sections {
		l.classes = append(l.classes, s.owners...)
	}
	if leading := len(l.classes) - len(last.owners); leading > maxLeading {
		l = label{last.text(), last.owners}
	} else {
		l.text = h.root.text(names, sections[0])
		for _, s := range sections[1:] {
			l.text += " > " + s.text()
		}
	}
	if n := len(last.fields); n == 0 || last.fields[n-1] == elementMark {
		l.classes = append(l.classes, h.end().class.name)
	}
	return l
}

// sections splits the path of a holder, and omits the insides of collections.
func (h holder) sections(names map[uint64]string) []section {
	all := []section{{start: h.steps[0].class}}
	for i, s := range h.steps[1:] {
		owner := h.steps[i]
		current := &all[len(all)-1]
		name := "." + names[s.field.name]
		switch n := len(current.fields); {
		case s.inside:
		case s.element || s.field.name == 0:
			current.fields = append(current.fields, elementMark)
		case slices.Contains(current.fields, elementMark) && !owner.inside && !owner.class.inJDK():
			all = append(all, section{owner.class, []string{name}, []string{owner.class.name}})
		case n == 0 || current.fields[n-1] != name: // not next.next
			current.fields = append(current.fields, name)
			current.owners = append(current.owners, owner.class.name)
		}
	}
	return all
}

// text returns the class and the fields of a section.
func (s section) text() string { return word(s.start.shortName()) + s.path() }

// path returns the fields of a section.
func (s section) path() string {
	if len(s.fields) <= maxFields {
		return strings.Join(s.fields, "")
	}
	end := strings.Join(s.fields[len(s.fields)-maxFields+2:], "")
	return s.fields[0] + s.fields[1] + "..." + strings.TrimPrefix(end, ".")
}

// text returns the name of a root, with the section that begins there.
func (r *root) text(names map[uint64]string, first section) string {
	var member string
	if r.class != nil {
		member = word(r.class.shortName()) + "." + names[r.name]
	}
	var start string
	switch r.kind {
	case staticField, staticFieldOfJDK:
		return member + first.path()
	case threadLocal:
		start = "a thread-local value"
		if member != "" {
			start = "the thread-local " + member
		}
	case variable, variableOfJDK:
		start = "a variable of " + member
	case virtualStack:
		return "the stacks of virtual threads"
	case thread:
		start = "a thread"
	case classLoader:
		start = "a class loader"
	default:
		start = "the JVM"
	}
	if len(first.fields) == 0 {
		return start
	}
	return start + " > " + first.text() // the type stands for the missing name
}
