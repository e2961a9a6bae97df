// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"slices"
	"strings"

	"example.io/coredump/pkg/util/safetext"
)

// join joins the texts that are not empty.
func join(separator string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), separator)
}

// shorten limits a text on the first page, and shows the letters that a node has escaped in it.
func shorten(s string) string {
	s = safetext.Restore(s)
	if runes := []rune(s); len(runes) > maxText {
		return string(runes[:maxText-1]) + "…"
	}
	return s
}
