// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"example.io/coredump/test/required"
)

func TestCodeForLinuxIsLeftOutOrReported(t *testing.T) {
	const linux = "\nimport \"syscall\"\nfunc f() { _ = syscall.PR_SET_NAME }"
	const node = "\nimport _ \"" + module + "pkg/node/spool\""
	files := fstest.MapFS{}
	for name, text := range map[string]string{
		"go.mod":                  "module example.io/coredump\ngo 1.27",
		"pkg/node/spool/spool.go": "package spool" + linux,
		"pkg/nodes/a.go":          "package nodes",
		"user/a.go":               "package user" + node,
		"tested/a.go":             "package tested",
		"tested/a_test.go":        "package tested_test" + node,
		"unlisted/a.go":           "package unlisted",
		"unlisted/a_test.go":      "package unlisted" + linux,
	} {
		files[name] = &fstest.MapFile{Data: []byte(text)}
	}
	dir, err := filepath.EvalSymlinks(t.TempDir())
	required.NoError(t, err)
	required.NoError(t, os.CopyFS(dir, files))
	supported, leftOut, err := split(dir)
	if want := []string{"./pkg/nodes", "./unlisted"}; err != nil || !slices.Equal(supported, want) || len(leftOut) != 3 {
		t.Errorf("split() = %q, %q, %v, want %q and the three other packages", supported, leftOut, err, want)
	}
	if err := typeCheck(dir, []string{"./pkg/nodes"}); err != nil {
		t.Errorf("typeCheck(./pkg/nodes) = %v, want success", err)
	}
	if err := typeCheck(dir, []string{"./unlisted"}); err == nil || !strings.Contains(err.Error(), "PR_SET_NAME") {
		t.Errorf("typeCheck(./unlisted) = %v, want an error about PR_SET_NAME", err)
	}
}
