// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package released

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"example.io/coredump/test/required"
)

// Record writes coredumps.json of a new release, and data.tar.gz with the content of dir. Without a
// recording, it does nothing.
func Record(t testing.TB, dir, coredumps string) {
	t.Helper()
	if Recording() == "" {
		return
	}
	RecordFile(t, dir, "data.tar.gz")
	required.NoError(t, os.WriteFile(filepath.Join(Recording(), "coredumps.json"), []byte(coredumps), 0o644))
}

// RecordFile writes an archive of a new release with the content of dir. Without a recording, it
// does nothing.
func RecordFile(t testing.TB, dir, archive string) {
	t.Helper()
	if Recording() == "" {
		return
	}
	var b bytes.Buffer
	z := gzip.NewWriter(&b)
	w := tar.NewWriter(z)
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || path == dir || !e.Type().IsRegular() && !e.IsDir() {
			return err
		}
		info, err := e.Info()
		if err != nil {
			return err
		}
		h, err := tar.FileInfoHeader(info, "")
		if err != nil {
			return err
		}
		name, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		h.Name = filepath.ToSlash(name)
		h.Uid = 0
		h.Gid = 0
		h.Uname = ""
		h.Gname = ""
		if err := w.WriteHeader(h); err != nil || e.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if err == nil {
			_, err = w.Write(data)
		}
		return err
	})
	required.NoError(t, errors.Join(err, w.Close(), z.Close(), os.MkdirAll(Recording(), 0o755)))
	required.NoError(t, os.WriteFile(filepath.Join(Recording(), archive), b.Bytes(), 0o644))
}
