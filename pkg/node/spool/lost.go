// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// These files contain a number in 8 bytes, little-endian.
const lostFile, skippedFile = "lost", "skipped"

// CountLost counts a dump for which no entry could be created. This needs no free space, except the
// first time.
func (s *Spool) CountLost() error {
	_, err := s.changeCounter(lostFile, func(n uint64) uint64 { return n + 1 })
	return err
}

// ResetLost returns the number of dumps that were lost since the last call. If the caller is killed
// before it reports the number, these dumps are never reported.
func (s *Spool) ResetLost() (uint64, error) {
	return s.changeCounter(lostFile, func(uint64) uint64 { return 0 })
}

// CountSkipped counts n crashes for which the kernel has not started corepipe.
func (s *Spool) CountSkipped(n uint64) error {
	_, err := s.changeCounter(skippedFile, func(previous uint64) uint64 { return previous + n })
	return err
}

// ResetSkipped is like ResetLost for the crashes of CountSkipped.
func (s *Spool) ResetSkipped() (uint64, error) {
	if !s.rootEntry().Has(skippedFile) {
		return 0, nil // the disk may be too full to create it
	}
	return s.changeCounter(skippedFile, func(uint64) uint64 { return 0 })
}

// changeCounter changes the number in a file under a lock, and returns the previous one.
func (s *Spool) changeCounter(name string, change func(uint64) uint64) (previous uint64, err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("count lost dumps: %w", err)
		}
	}()
	f, err := s.root.OpenFile(name, os.O_RDWR|os.O_CREATE|unix.O_NOFOLLOW, 0o600)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	if err := flock(f, unix.LOCK_EX); err != nil {
		return 0, err
	}
	var b [8]byte
	if _, err := f.ReadAt(b[:], 0); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}
	previous = binary.LittleEndian.Uint64(b[:])
	binary.LittleEndian.PutUint64(b[:], change(previous))
	if _, err := f.WriteAt(b[:], 0); err != nil {
		return 0, err
	}
	return previous, nil
}
