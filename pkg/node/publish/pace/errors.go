// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pace

import (
	"slices"
	"time"

	"example.io/coredump/pkg/util/duration"
)

const (
	// errorBurst is the budget for changes of the error, and errorInterval the time in which it
	// gains another one. Random words can make each error look new.
	errorBurst, errorInterval = 10, time.Hour
	// rememberedErrors is the number of different errors in Errors.
	rememberedErrors = 10
)

// ErrorID identifies the error that a log reports, for example by a hash. It is never stored.
type ErrorID uint64

// Errors remembers the errors in the last stored logs of a container. It outlives a Loop, because a
// container can also repeat an error every few hours. The zero value has no log.
type Errors struct {
	// last has no duplicates, and begins with the newest error.
	last []ErrorID
	// rested is the time from which the whole budget is available.
	rested time.Time
}

// Due reports whether a crash gets a record with a log at once, because the last log has another
// error. An error that returns can use only half of the budget, so that errors that alternate do
// not hide a new one.
func (e Errors) Due(id ErrorID, now time.Time) bool {
	budget := errorBurst
	if !e.IsNew(id) {
		budget /= 2
	}
	changed := len(e.last) > 0 && e.last[0] != id
	return changed && !now.Before(e.rested.Add(-time.Duration(budget-1)*errorInterval))
}

// IsNew reports whether an error differs from all remembered ones.
func (e Errors) IsNew(id ErrorID) bool { return !slices.Contains(e.last, id) }

// After returns the errors after a crash has kept its log.
func (e Errors) After(id ErrorID, now time.Time) Errors {
	if e.Due(id, now) {
		e.rested = duration.Later(e.rested, now).Add(errorInterval)
	}
	others := slices.DeleteFunc(slices.Clone(e.last), func(other ErrorID) bool { return other == id })
	e.last = append([]ErrorID{id}, others[:min(len(others), rememberedErrors-1)]...)
	return e
}
