// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package budget

import (
	"errors"
	"sync/atomic"
)

var (
	// ErrTooLarge means that a reservation would not fit even if it were the only one.
	ErrTooLarge = errors.New("the request needs more memory than the coredump API server allows for it")
	// ErrBusy means that a reservation can fit when others are released.
	ErrBusy = errors.New("other requests use the memory of the coredump API server")
)

// Refusals returns how often reservations of all budgets have returned ErrTooLarge and ErrBusy.
func Refusals() (tooLarge, busy int64) { return refusals.tooLarge.Load(), refusals.busy.Load() }

var refusals struct{ tooLarge, busy atomic.Int64 }

// Refuse counts an ErrTooLarge or ErrBusy for Refusals, and returns err. Call it for a limit that
// is derived from Max.
func Refuse(err error) error {
	switch {
	case errors.Is(err, ErrTooLarge):
		refusals.tooLarge.Add(1)
	case errors.Is(err, ErrBusy):
		refusals.busy.Add(1)
	}
	return err
}
