// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"errors"
	"fmt"
	"syscall"
)

// reasonFile contains the reason why an entry is quarantined.
const reasonFile = "why.txt"

// Remove removes a finished entry. If the program is killed meanwhile, the entry is either complete
// or no longer ready; Recover then removes the rest.
func (s *Spool) Remove(name string) error { return s.removeFrom(readyDir, name) }

func (s *Spool) removeFrom(dir, name string) error {
	if err := checkName(name); err != nil {
		return err
	}
	err := s.move(dir, goneDir, name)
	if err == nil {
		err = s.root.RemoveAll(goneDir + "/" + name)
	}
	if err != nil {
		return fmt.Errorf("remove dump %s: %w", name, err)
	}
	return nil
}

// Quarantine quarantines a finished entry, and writes the reason to a file in it unless the disk
// is full. Administrators remove quarantined entries.
func (s *Spool) Quarantine(name, reason string) error { return s.quarantine(readyDir, name, reason) }

func (s *Spool) quarantine(dir, name, reason string) error {
	if err := checkName(name); err != nil {
		return err
	}
	e, err := s.open(dir, name)
	if err != nil {
		return fmt.Errorf("quarantine dump %s: %w", name, err)
	}
	defer e.Close()
	if err := e.WriteFile(reasonFile, []byte(reason+"\n")); err != nil && !errors.Is(err, syscall.ENOSPC) {
		return err
	}
	if err := s.move(dir, quarantineDir, name); err != nil {
		return fmt.Errorf("quarantine dump %s: %w", name, err)
	}
	return nil
}
