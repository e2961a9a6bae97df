// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcopy

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sys/unix"
)

// Reasons for a failed copy. They are label values of metrics.
const (
	ReasonRefused     = "refused" // the copy is not allowed or not possible, so that a retry would fail, too
	ReasonBusy        = "busy"
	ReasonHung        = "hung"
	ReasonNoSpace     = "no-space"
	ReasonTooLarge    = "too-large"
	ReasonExists      = "exists"
	ReasonDeadline    = "deadline"
	ReasonInterrupted = "interrupted"
	ReasonFailed      = "failed"
)

// Reasons contains all results of reasonOf.
var Reasons = []string{ReasonRefused, ReasonBusy, ReasonHung, ReasonNoSpace, ReasonTooLarge, ReasonExists, ReasonDeadline, ReasonInterrupted, ReasonFailed}

// failure is an error with its reason. The text is short and printable.
type failure struct{ reason, text string }

func (f *failure) Error() string { return f.text }

func fail(reason, format string, args ...any) error {
	return &failure{reason, fmt.Sprintf(format, args...)}
}

func refuse(format string, args ...any) error { return fail(ReasonRefused, format, args...) }

// Errors that other packages handle or cause.
var (
	ErrBusy = fail(ReasonBusy, "too many dumps are copied at the same time")
	// ErrHung is returned for an abandoned operation.
	ErrHung = fail(ReasonHung, "the file system does not respond")
	// ErrInterrupted is the error of a copy that was not started or not finished, because the node
	// handler was not running.
	ErrInterrupted = fail(ReasonInterrupted, "the node handler restarted during the copy, or could not identify the pod in time")
)

// reasonOf returns the reason for an error.
func reasonOf(err error) string {
	var known *failure
	switch {
	case errors.As(err, &known):
		return known.reason
	case errors.Is(err, unix.ENOSPC), errors.Is(err, unix.EDQUOT):
		return ReasonNoSpace
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, context.Canceled):
		return ReasonDeadline
	}
	return ReasonFailed
}
