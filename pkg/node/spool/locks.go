// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"fmt"
	"os"
	"strconv"

	"golang.org/x/sys/unix"
)

// StepSlot acquires one of the n slots of a step of a capture. ok is false if all slots are in use.
// The caller calls release. The kernel releases the slots of a process that ends.
func (s *Spool) StepSlot(step string, n int) (release func(), ok bool, err error) {
	return s.slot(step+"-", n)
}

func (s *Spool) slot(prefix string, n int) (release func(), ok bool, err error) {
	for i := range n {
		f, err := s.root.OpenFile(slotsDir+"/"+prefix+strconv.Itoa(i), os.O_RDWR|os.O_CREATE, 0o600)
		if err == nil {
			if err = flock(f, unix.LOCK_EX|unix.LOCK_NB); err == nil {
				return func() { f.Close() }, true, nil
			}
			f.Close()
		}
		if err != unix.EWOULDBLOCK {
			return nil, false, fmt.Errorf("count the running captures: %w", err)
		}
	}
	return nil, false, nil
}

// tryLock locks the directory of the spool with unix.LOCK_SH or unix.LOCK_EX, without waiting. The
// caller calls release, even after an error.
func (s *Spool) tryLock(how int) (release func(), _ error) {
	dir, err := s.root.Open(".") // a lock belongs to an open file, so each caller needs its own
	if err != nil {
		return func() {}, err
	}
	return func() { dir.Close() }, flock(dir, how|unix.LOCK_NB)
}

// flock calls flock(2), and repeats it after signals such as those of the Go runtime.
func flock(f *os.File, how int) error {
	for {
		if err := unix.Flock(int(f.Fd()), how); err != unix.EINTR {
			return err
		}
	}
}

// HasWriter reports whether a Writer still has the entry. It does not block.
func (e *Entry) HasWriter() bool {
	if flock(e.dir, unix.LOCK_SH|unix.LOCK_NB) == unix.EWOULDBLOCK {
		return true
	}
	_ = flock(e.dir, unix.LOCK_UN) // cannot fail for an open file
	return false
}
