// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package transcript

import (
	"regexp"
	"strings"
	"testing"
)

func TestEachSessionHasATest(t *testing.T) {
	owners := map[string]bool{}
	testFunction := regexp.MustCompile(`(?ms)^func (Test\w+)\(.*?^}`)
	const call = "transcript.Owned(t)"
	for _, path := range files(t, "_test.go") {
		if source := read(t, path); strings.Contains(source, call) {
			for _, m := range testFunction.FindAllStringSubmatch(source, -1) {
				owners[m[1]] = owners[m[1]] || strings.Contains(m[0], call)
			}
		}
	}
	for _, path := range files(t, ".md") {
		document := read(t, path)
		commands := parseCommands(document)
		if strings.Count(document, "\n$ ") != len(commands) {
			t.Errorf("%s has a prompt outside of a console block, where no test finds it", path)
		}
		for _, c := range commands {
			if !owners[c.Test] {
				t.Errorf("%s: no test runs %q; write <!-- test: NAME --> before its block, and call %s in that test",
					path, c.Line, call)
			}
		}
	}
}
