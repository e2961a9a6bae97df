// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import (
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// hidden replaces keys, indexes, and names that can be data.
const hidden = "[...]"

// describe returns the variable of a node, without its size.
func (g *graph) describe(i int32) stacktrace.HeapVariable {
	n := &g.nodes[i]
	v := stacktrace.HeapVariable{Type: g.className(n.class)}
	if g.classOf(n.address) == n.class {
		t := g.table(n.address, n.class)
		v.Entries = int64(t.entries)
		v.EntryType = g.entryType(t)
	}
	v.Name = g.path(i)
	return v
}

// className returns the name of a type without its module.
func (g *graph) className(c *class) string {
	if !g.is(c.address, typeKind) {
		return "object" // it was freed, and its name can be overwritten
	}
	name := g.Text(g.field(c.address, tpName), maxName)
	name, _, _ = strings.Cut(name, "[") // the parameters of a generic model can be values
	return name[strings.LastIndex(name, ".")+1:]
}

// entryType returns the type of most values of a collection, or "".
func (g *graph) entryType(t table) string {
	const samples = 64
	counts := map[*class]int{}
	total := 0
	for i := range min(t.slots, samples) {
		_, value := g.slot(&t, i*t.step()%t.slots)
		if c := g.classOf(value); c != nil {
			counts[c]++
			total++
		}
	}
	for c, n := range counts {
		if n > total/2 {
			return g.className(c)
		}
	}
	return ""
}

// path returns the way to a node from a module, or from the nearest call.
func (g *graph) path(i int32) string {
	switch n := &g.nodes[i]; n.relation {
	case module:
		return g.name(n.label)
	case call:
		if !g.is(n.label, codeKind) {
			return hidden
		}
		return g.name(g.word(n.label+g.function)) + "()"
	case local:
		return g.path(n.parent) + "." + g.name(n.label)
	case attribute:
		before := g.path(n.parent)
		if name := g.name(n.label); g.inCode(n.label, &g.nodes[n.parent]) {
			return before + "." + name
		}
		return before + hidden
	case member:
		return g.path(n.parent) + g.memberName(g.nodes[n.parent].class, n.label)
	case item, sampled:
		return g.path(n.parent) + hidden
	default:
		return g.path(n.parent)
	}
}

func (g *graph) name(at uint64) string {
	if !g.is(at, strKind) {
		return hidden
	}
	return g.text(at)
}

// memberName returns the name of the field at an offset with a dot, or "" if it has none.
func (g *graph) memberName(c *class, offset uint64) string {
	traceback := g.objectSize + 16 // in PyBaseExceptionObject
	if g.minor >= 11 {
		traceback += 8
	}
	if c.kind == exceptionKind && offset == traceback {
		return ".__traceback__"
	}
	const memberSize, memberOffset = 40, 16 // PyMemberDef, which begins with the name
	for _, base := range g.bases(c.address) {
		for m := g.field(base, tpMembers); g.word(m) != 0 && g.work > 0; m += memberSize {
			if g.word(m+memberOffset) == offset {
				return "." + g.Text(g.word(m), maxName)
			}
		}
	}
	return ""
}
