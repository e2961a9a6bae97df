// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package hprof

import (
	"cmp"
	"slices"
	"strings"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

const (
	maxHolders = 3
	// A path with more than maxFields fields loses some in its middle.
	maxFields = 8
	// maxWord limits each name in a path, in bytes.
	maxWord = 80
)

// describe returns the largest holders with their names. It joins those with the same name.
func (d *dump) describe(holders []holder) ([]stacktrace.HeapVariable, error) {
	names := map[uint64]string{}
	for _, h := range holders {
		names[h.root.name] = "?"
		for _, s := range h.steps[1:] {
			names[s.field.name] = "?"
		}
	}
	err := d.readStrings(func(id uint64, text []byte) {
		if _, wanted := names[id]; wanted {
			names[id] = word(string(text))
		}
	})
	if err != nil {
		return nil, err
	}
	var all []stacktrace.HeapVariable
	for _, h := range holders {
		v := stacktrace.HeapVariable{
			Name: safetext.Line(h.name(names), stacktrace.MaxText), Type: word(h.steps[len(h.steps)-1].class.shortName()),
			Bytes: int64(float64(d.objectBytes) * float64(h.samples) / float64(len(d.samples))),
		}
		if i := slices.IndexFunc(all, func(other stacktrace.HeapVariable) bool { return other.Name == v.Name }); i >= 0 {
			all[i].Bytes += v.Bytes
		} else {
			all = append(all, v)
		}
	}
	slices.SortStableFunc(all, func(a, b stacktrace.HeapVariable) int { return cmp.Compare(b.Bytes, a.Bytes) })
	return all[:min(len(all), maxHolders)], nil
}

func word(name string) string { return cmp.Or(safetext.Line(name, maxWord), "?") }

// name returns the path as a text. names contains the names of its fields and its method.
func (h holder) name(names map[uint64]string) string {
	var fields []string
	for _, s := range h.steps[1:] {
		switch {
		case s.inside:
		case s.element || s.field.name == 0:
			fields = append(fields, "[]")
		case len(fields) == 0 || fields[len(fields)-1] != "."+names[s.field.name]: // not next.next
			fields = append(fields, "."+names[s.field.name])
		}
	}
	if len(fields) > maxFields {
		end := strings.TrimPrefix(strings.Join(fields[len(fields)-maxFields+2:], ""), ".")
		fields = append(fields[:2], "..."+end)
	}
	path := strings.Join(fields, "")

	r := h.root
	var member string
	if r.class != nil {
		member = word(r.class.shortName()) + "." + names[r.name]
	}
	var start string
	switch r.kind {
	case staticField, staticFieldOfJDK:
		return member + path
	case threadLocal:
		start = "a thread-local value"
		if member != "" {
			start = "the thread-local " + member
		}
	case finalizerQueue:
		return "the queue of finalizers"
	case variable, variableOfJDK:
		start = "a variable of " + member
	case thread:
		start = "a thread"
	case classLoader:
		start = "a class loader"
	default:
		start = "the JVM"
	}
	if path == "" {
		return start
	}
	return start + " > " + word(h.steps[0].class.shortName()) + path // the type stands for the missing name
}
