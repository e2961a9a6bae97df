// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debuginfod

import (
	"context"
	"debug/elf"
	"errors"
	"io"
	"path/filepath"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/symbols"
)

// SharedID returns the build ID of the file to which dwz -m has moved a part of the debug
// information, or "". path is the file with the rest.
func SharedID(path string) string {
	f, err := elf.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	_, id := symbols.SharedLink(f)
	return id
}

// addShared sets m.Shared if the debug information of m has a shared part that is available. The
// result closes it.
func (f *Finder) addShared(ctx context.Context, m *stacktrace.Module) io.Closer {
	path, id := symbols.SharedLink(m.File)
	if id == "" {
		return closers{}
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(filepath.Dir(m.Path), path)
	}
	for _, path := range append([]string{path}, f.local(id)...) {
		if shared, closer, err := open(path, id); err == nil {
			m.Shared = shared.File
			return closer
		}
	}
	if shared, closer, err := f.fetch(ctx, id, "debuginfo"); err == nil {
		m.Shared = shared.File
		return closer
	}
	return closers{}
}

// closers closes several files.
type closers []io.Closer

func (c closers) Close() error {
	var failed []error
	for _, file := range c {
		failed = append(failed, file.Close())
	}
	return errors.Join(failed...)
}
