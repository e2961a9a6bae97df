// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"errors"
	"os"
)

// Truncate shortens the core of a finished entry to size bytes, and changes its outcome o. It saves
// the outcome first, so that a shortened core never looks complete.
func (e *Entry) Truncate(o *Outcome, size int64) error {
	o.Size = size
	o.Truncated = ReasonTooLarge
	if err := e.writeFile(OutcomeFile, encode(o), true); err != nil {
		return err
	}
	core, err := e.root.OpenFile(CoreFile, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	return errors.Join(core.Truncate(size), core.Close())
}
