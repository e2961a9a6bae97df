// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package contextarchive reads and writes the crash context of a dump (context.tar.zst): the status
// of pod and container, files from /proc, and the last lines of the log.
package contextarchive

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Names of the files that programs read. An archive can contain others.
const (
	PodFile       = "pod.json"
	ContainerFile = "container.json"
	LogFile       = "log.txt"
	// StacksFile contains a stacktrace.Report in JSON.
	StacksFile = "stacks.json"
	// ThreadsFile contains the ID and the quoted name of each thread, one in each line.
	ThreadsFile = "proc/threads"
	// DigestsFile contains a list of Digest in JSON, which can be empty. It exists if the node has
	// tried to store the programs of the process. Nodes up to 0.5.0 do not write it.
	DigestsFile = "digests.json"
)

const (
	// MaxFiles limits the number of files in an archive.
	MaxFiles = 64
	// MaxSize limits the total size of the files in bytes.
	MaxSize = 16 << 20
)

// ErrInvalid is returned for files that an archive cannot contain: invalid or duplicate names, too
// many files, or too much data.
var ErrInvalid = errors.New("invalid crash context")

// Archive is a compressed archive. The zero value means that there is none.
type Archive struct {
	Data []byte
	// Files are the files in the archive, sorted by name.
	Files []v1alpha1.ContextFile
}

// File is a file in an archive.
type File struct {
	// Name is a relative path, such as "pod.json" or "proc/maps". It has one or two components of
	// at most 100 bytes that match [a-z0-9][a-zA-Z0-9._-]*.
	Name string
	Data []byte
}

// Find returns the data of the file with a name, or nil.
func Find(files []File, name string) []byte {
	i := slices.IndexFunc(files, func(f File) bool { return f.Name == name })
	if i < 0 {
		return nil
	}
	return files[i].Data
}

// name does not match empty components or components that begin with a dot. Matching names fit into
// a ustar header.
var name = regexp.MustCompile(`^[a-z0-9][a-zA-Z0-9._-]{0,99}(/[a-z0-9][a-zA-Z0-9._-]{0,99})?$`)

// Check returns ErrInvalid if the files cannot be those of one archive.
func Check(files []v1alpha1.ContextFile) error {
	var s set
	for _, f := range files {
		if err := s.add(f); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
	}
	return nil
}

// set contains the files of an archive so far.
type set struct {
	n     int
	size  int64
	kinds map[string]bool // by path: true for a file, false for a directory
}

func (s *set) add(f v1alpha1.ContextFile) error {
	if !name.MatchString(f.Name) {
		return fmt.Errorf("name %.80q: must be FILE or DIRECTORY/FILE, and both must match %s", f.Name,
			"[a-z0-9][a-zA-Z0-9._-]{0,99}")
	}
	dir, _, nested := strings.Cut(f.Name, "/")
	if _, there := s.kinds[f.Name]; there || nested && s.kinds[dir] {
		return fmt.Errorf("name %.80q: conflicts with another file", f.Name)
	}
	if s.n == MaxFiles {
		return fmt.Errorf("more than %d files", MaxFiles)
	}
	if f.Size < 0 || f.Size > MaxSize-s.size {
		return fmt.Errorf("file %.80q has %d bytes: the limit for all files together is %d", f.Name, f.Size, MaxSize)
	}
	if s.kinds == nil {
		s.kinds = map[string]bool{}
	}
	if nested {
		s.kinds[dir] = false
	}
	s.kinds[f.Name] = true
	s.n++
	s.size += f.Size
	return nil
}
