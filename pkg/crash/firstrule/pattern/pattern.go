// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package pattern matches the names of functions and files quickly.
package pattern

import (
	"regexp"
	"strings"
	"sync"
)

// maxKnown limits the number of texts that a pattern remembers.
const maxKnown = 4096

// Pattern is a regular expression that remembers its results. Groups are found for many crashes,
// and most of them have the same functions. It is safe for concurrent use.
type Pattern struct {
	expression *regexp.Regexp
	mu         sync.Mutex
	known      map[string]bool
}

// New returns a Pattern. It panics if the expression is invalid.
func New(expression string) *Pattern {
	return &Pattern{expression: regexp.MustCompile(expression), known: map[string]bool{}}
}

// MatchString reports whether the text contains a match.
func (p *Pattern) MatchString(text string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	match, known := p.known[text]
	if !known {
		if len(p.known) == maxKnown {
			clear(p.known)
		}
		match = p.expression.MatchString(text)
		p.known[strings.Clone(text)] = match // the text can be a part of a longer one
	}
	return match
}
