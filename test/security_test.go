// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestEachAttackInTheSecurityModelHasATest checks docs/reference/attacks.md. The tests of an attack
// have its number in their names, or the table names them. Similar attacks share a row.
func TestEachAttackInTheSecurityModelHasATest(t *testing.T) {
	var tests strings.Builder
	err := filepath.WalkDir("..", func(path string, d fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := os.ReadFile(path)
		tests.Write(source)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	document, err := os.ReadFile("../docs/reference/attacks.md")
	if err != nil {
		t.Fatal(err)
	}
	count := 0
	for _, row := range regexp.MustCompile(`(?m)^\| ([A-Z]\d+(?:, [A-Z]\d+)*) \|.*$`).FindAllStringSubmatch(string(document), -1) {
		attacks := strings.Split(row[1], ", ")
		count += len(attacks)
		want := regexp.MustCompile(`Test\w+`).FindAllString(row[0], -1)
		if len(want) == 0 {
			for _, attack := range attacks {
				want = append(want, "Test"+attack+"_")
			}
		}
		for _, name := range want {
			if !strings.Contains(tests.String(), "\nfunc "+name) {
				t.Errorf("%s: there is no test %s", row[1], name)
			}
		}
	}
	if count < 50 {
		t.Errorf("found only %d attacks", count)
	}
}
