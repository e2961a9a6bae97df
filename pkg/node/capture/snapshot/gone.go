// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"errors"
	"os"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/process"
)

// explain returns ErrGone instead of an error that the end of the process or execve(2) has caused.
func (s *Snapshot) explain(err error) error {
	if err == nil {
		return nil
	}
	lostMemory := s.pages != nil && !s.hasMemory()
	if lostMemory || s.process.Killed() || isFromEndedThread(err) {
		return ErrGone
	}
	return err
}

// isFromEndedThread reports whether an error comes from the files in /proc of a thread that has
// ended. If another thread calls execve(2), the main thread ends before the memory does. The other
// thread then takes its ID, so that only the error shows what has happened.
func isFromEndedThread(err error) bool {
	file, ok := errors.AsType[*os.PathError](err)
	// See mounts_open_common in fs/proc_namespace.c.
	if ok && file.Path == "mountinfo" {
		return errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT)
	}
	return errors.Is(err, unix.ESRCH) || errors.Is(err, process.ErrGone)
}

// hasMemory reports whether the memory that Begin has opened still exists.
func (s *Snapshot) hasMemory() bool {
	return s.readPagemap(make(corefile.Pagemap, corefile.PagemapEntry), 0) == nil
}
