// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package transcript

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Owned returns the commands of all documents that name the calling test, in the order of the paths
// and then of the lines. It ends the test if there are none.
func Owned(t testing.TB) []Command {
	t.Helper()
	return OwnedBy(t, t.Name())
}

// OwnedBy is Owned for a test that repeats the sessions of another one.
func OwnedBy(t testing.TB, test string) (owned []Command) {
	t.Helper()
	for _, path := range files(t, ".md") {
		for _, c := range parseCommands(read(t, path)) {
			if c.Test == test {
				c.Path = path
				owned = append(owned, c)
			}
		}
	}
	if len(owned) == 0 {
		t.Fatalf("no document has a session after <!-- test: %s -->", test)
	}
	return owned
}

// Update replaces the output of a command of Owned in its document.
func (c Command) Update(t testing.TB, output string) {
	t.Helper()
	document := read(t, c.Path)
	var outputs []string
	for _, other := range parseCommands(document) {
		outputs = append(outputs, other.Output)
	}
	outputs[c.index] = output
	if err := os.WriteFile(c.Path, []byte(rewrite(document, outputs)), 0o644); err != nil {
		t.Fatal(err)
	}
}

// files returns the paths of the sources of the repository that have a suffix.
func files(t testing.TB, suffix string) (paths []string) {
	t.Helper()
	top := repository(t)
	err := filepath.WalkDir(top, func(path string, d fs.DirEntry, err error) error {
		if err != nil || path == top {
			return err
		}
		ignored := d.Name()[0] == '.' || slices.Contains([]string{"_output", "testdata", "vendor"}, d.Name())
		if d.IsDir() && ignored {
			return fs.SkipDir
		}
		if strings.HasSuffix(path, suffix) {
			paths = append(paths, path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return paths
}

// packageDir is the directory of the running tests, even if one changes the working directory.
var packageDir, _ = os.Getwd()

func repository(t testing.TB) string {
	t.Helper()
	for dir := packageDir; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir + "/" // so that WalkDir follows a symbolic link
		}
	}
	t.Fatalf("no directory above %q contains go.mod", packageDir)
	return ""
}

func read(t testing.TB, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}
