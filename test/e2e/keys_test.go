// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

var (
	// keyRow matches a row in the table of keys: its directories and its names.
	keyRow      = regexp.MustCompile("(?m)^[|] (`[^|]+/`) [|]([^|]+)")
	codeSpan    = regexp.MustCompile("`([^`]+)`")
	placeholder = regexp.MustCompile(`[A-Z][A-Z-]+`)
)

// checkKeysAreDocumented checks that each key in the bucket matches a row of the manual's table.
// That includes the keys of all earlier tests.
func (f *fixture) checkKeysAreDocumented(t *testing.T) {
	t.Helper()
	const document = "docs/reference/retention.md"
	text, err := os.ReadFile(filepath.Join(f.repo, document))
	required.NoError(t, err)
	var rows []string
	for _, row := range keyRow.FindAllStringSubmatch(string(text), -1) {
		// The names of pods and nodes can have dots. Elsewhere, a dot would hide a new suffix.
		rows = append(rows, cellPattern(row[1], `[a-z0-9.-]+`)+cellPattern(row[2], `[A-Za-z0-9-]+`))
	}
	documented := regexp.MustCompile(anyOf(rows))
	keys, err := f.store.Keys(t.Context(), "")
	if err != nil || len(keys) == 0 {
		t.Fatalf("Keys returns %d keys and %v, want the objects of the test", len(keys), err)
	}
	for _, key := range keys {
		if !documented.MatchString(key) {
			t.Errorf("the bucket has the key %s, want a row for it in %s", key, document)
		}
	}
}

// cellPattern returns a regular expression for the code spans in a cell, in which value replaces
// each placeholder.
func cellPattern(cell, value string) string {
	var patterns []string
	for _, span := range codeSpan.FindAllStringSubmatch(cell, -1) {
		patterns = append(patterns, placeholder.ReplaceAllString(regexp.QuoteMeta(span[1]), value))
	}
	return "(" + strings.Join(patterns, "|") + ")"
}
