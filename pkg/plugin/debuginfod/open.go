// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debuginfod

import (
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/symbols"
)

// open opens a file, and returns an error if it has another build ID.
func open(path, buildID string) (*stacktrace.Module, io.Closer, error) {
	content, err := os.Open(path)
	if err != nil {
		return nil, nil, err
	}
	opened := &files{content}
	f, err := elf.NewFile(content)
	if err != nil {
		return nil, nil, errors.Join(fmt.Errorf("open %s: %w", path, err), opened.Close())
	}
	if id := symbols.BuildID(f); id != buildID {
		return nil, nil, errors.Join(fmt.Errorf("%s has build ID %q instead of %q", path, id, buildID), opened.Close())
	}
	if err := opened.inflate(f); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("decompress %s: %w", path, err), opened.Close())
	}
	return &stacktrace.Module{Path: path, BuildID: buildID, File: f, Content: content}, opened, nil
}

// files are a file and the temporary file with its decompressed sections, if it has any.
type files []*os.File

// inflate decompresses the debug information of f into a temporary file. symbols.Lookup ignores
// compressed debug information if it is large, because it has little memory.
func (o *files) inflate(f *elf.File) error {
	var offset int64
	for _, s := range f.Sections {
		name, isGNU := strings.CutPrefix(s.Name, ".zdebug_") // from gcc -gz=zlib-gnu
		if !isGNU && (s.Flags&elf.SHF_COMPRESSED == 0 || !strings.HasPrefix(s.Name, ".debug_")) {
			continue
		}
		if len(*o) == 1 {
			temporary, err := os.CreateTemp("", "debuginfo-*")
			if err != nil {
				return err
			}
			*o = append(*o, temporary)
		}
		content := s.Open() // it corrects Size for a section of GNU
		size := int64(s.Size)
		if _, err := io.CopyN((*o)[1], content, size); err != nil {
			return fmt.Errorf("section %s: %w", s.Name, err)
		}
		if isGNU {
			s.Name = ".debug_" + name
		}
		s.ReaderAt = io.NewSectionReader((*o)[1], offset, size)
		s.FileSize = s.Size
		s.Flags = s.Flags &^ elf.SHF_COMPRESSED
		offset += size
	}
	return nil
}

// Close closes the files and removes the temporary one.
func (o *files) Close() error {
	var failed []error
	for i, f := range *o {
		failed = append(failed, f.Close())
		if i > 0 {
			failed = append(failed, os.Remove(f.Name()))
		}
	}
	return errors.Join(failed...)
}
