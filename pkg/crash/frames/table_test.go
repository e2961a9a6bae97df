// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package frames

import (
	"maps"
	"slices"
	"strconv"
	"testing"
)

func TestEachRowMatchesItsExampleInItsRulesOnly(t *testing.T) {
	for _, all := range slices.AppendSeq([]*table{byFunction, byWords, byMethod, byFile, byModule}, maps.Values(byLanguage)) {
		for _, r := range all.rows {
			one := &table{rows: []row{r}, subject: all.subject}
			for rule, want := range map[Rule]Role{r.first - 1: 0, r.first: r.role, r.last: r.role, r.last + 1: 0} {
				if got := one.roles(query{rule: rule, part: r.example}); got != want {
					t.Errorf("%s gives %q the roles %#x in rule %d, want %#x", r.pattern, r.example, got, rule, want)
				}
			}
		}
	}
}

func TestTableRemembersFewTexts(t *testing.T) {
	var empty table
	for i := range maxKnown + 1 {
		empty.roles(query{part: strconv.Itoa(i)})
	}
	if len(empty.known) > maxKnown {
		t.Errorf("the table remembers %d texts, want at most %d", len(empty.known), maxKnown)
	}
}
