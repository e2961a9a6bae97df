// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"path"
	"slices"
)

// maxDebugFiles and maxPath limit the size of the report.
const maxDebugFiles, maxPath = 1024, 256

// debugFiles contains the files with separate debug information.
type debugFiles struct {
	// byPath has nil for a file that was searched for, but is not open.
	byPath map[string]io.ReaderAt
	// open contains the files in the order of the arguments, and ids the ID of each, or "".
	open []io.ReaderAt
	ids  []string
}

// add adds an open file.
func (d *debugFiles) add(name string, content io.ReaderAt) {
	d.byPath[name] = content
	d.open = append(d.open, content)
	d.ids = append(d.ids, "")
}

// find implements stacktrace.Module.DebugFile.
func (d *debugFiles) find(name string) io.ReaderAt {
	if d.byPath[name] == nil && path.IsAbs(name) && len(name) <= maxPath && len(d.byPath) < maxDebugFiles {
		d.byPath[name] = nil
	}
	return d.byPath[name]
}

// used implements stacktrace.Module.UsedDebugFile.
func (d *debugFiles) used(content io.ReaderAt, id string) { d.ids[slices.Index(d.open, content)] = id }

// wanted returns the sorted paths of the files that are not open.
func (d *debugFiles) wanted() (paths []string) {
	for name, content := range d.byPath {
		if content == nil {
			paths = append(paths, name)
		}
	}
	slices.Sort(paths)
	return paths
}
