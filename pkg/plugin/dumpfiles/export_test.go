// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpfiles

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
)

// The tests that run the command download are in package dumpfiles_test, because that command
// imports this package.

var EmptyLibrary = emptyLibrary

// FilesIn returns the contents of all files below a directory. It checks that they are real files,
// and that only the user can access them.
func FilesIn(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	required.NoError(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, _ fs.DirEntry, err error) error {
		info, statErr := os.Lstat(filepath.Join(dir, name))
		switch {
		case err != nil || statErr != nil:
		case info.Mode() == 0o600:
			files[name] = string(clustertest.Read(t, filepath.Join(dir, name)))
		case info.Mode() != fs.ModeDir|0o700:
			t.Errorf("%s has the mode %v, want a private file or directory", name, info.Mode())
		}
		return errors.Join(err, statErr)
	}))
	return files
}
