// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"html"
	"slices"
	"strings"
	"unicode"

	"example.io/coredump/pkg/util/safetext"
)

// node writes a part of a page. Only verbatim and the attributes of el add content from outside,
// and both escape it. The project does not use html/template, because the reflection in it prevents
// the linker from removing unused methods: the kubectl plugin would be 60 % larger.
type node func(*strings.Builder)

// attributes are pairs of a name and a value. The names must be constants.
type attributes []any

// text returns a text, escaped. It shows the letters that a node has escaped in the names of a
// record.
func text(s string) node { return verbatim(safetext.Restore(s)) }

// verbatim is like text, for logs, files and commands, in which a backslash is an ordinary
// character.
func verbatim(s string) node {
	return func(b *strings.Builder) { b.WriteString(escape(s)) }
}

func textf(format string, args ...any) node { return text(fmt.Sprintf(format, args...)) }

// el returns an element. The name must be a constant.
func el(name string, a attributes, children ...node) node {
	return func(b *strings.Builder) {
		b.WriteString("<" + name)
		for i := 0; i+1 < len(a); i += 2 {
			fmt.Fprintf(b, ` %s="%s"`, a[i], escape(fmt.Sprint(a[i+1])))
		}
		b.WriteString(">")
		all(children...)(b)
		if name != "meta" && name != "input" && name != "wbr" { // the elements without an end tag
			b.WriteString("</" + name + ">")
		}
	}
}

// class returns an element with a class.
func class(name, class string, children ...node) node {
	return el(name, attributes{"class", class}, children...)
}

// cell returns a cell of a table.
func cell(children ...node) node { return el("td", nil, children...) }

// all joins nodes. A nil node is empty.
func all(nodes ...node) node {
	return func(b *strings.Builder) {
		for _, n := range nodes {
			if n != nil {
				n(b)
			}
		}
	}
}

// each joins the nodes that f returns for the values.
func each[T any](values []T, f func(T) node) node {
	nodes := make([]node, len(values))
	for i, v := range values {
		nodes[i] = f(v)
	}
	return all(nodes...)
}

// visibleText returns the text of a node without its markup. Only links and bold text continue a
// word.
func visibleText(n node) string {
	var page, visible strings.Builder
	all(n)(&page)
	for part := range strings.SplitSeq(page.String(), "<") { // escape replaces all other brackets
		tag, content, isTag := strings.Cut(part, ">")
		if !isTag {
			content = part
		} else if name, _, _ := strings.Cut(strings.TrimPrefix(tag, "/"), " "); name != "a" && name != "b" {
			visible.WriteByte('\n')
		}
		visible.WriteString(html.UnescapeString(content))
	}
	return visible.String()
}

// escape replaces what has a meaning in HTML, and the invisible characters that can change the
// order of a text or are not allowed in HTML.
func escape(s string) string {
	visible := func(r rune) rune {
		if r != '\n' && r != '\t' && !unicode.IsPrint(r) && !unicode.Is(unicode.Zs, r) {
			return unicode.ReplacementChar
		}
		return r
	}
	return html.EscapeString(strings.Map(visible, s))
}

// join joins the texts that are not empty.
func join(separator string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), separator)
}

// shorten limits the letters of a text on the first page.
func shorten(s string) string {
	s = safetext.Restore(s)
	if runes := []rune(s); len(runes) > maxText {
		return string(runes[:maxText-1]) + "…"
	}
	return s
}
