// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"errors"
	"fmt"
)

// The kinds of errors of this package. Errors without a kind come from the caller, such as that of
// a reader or a context, or are unexpected.
var (
	// ErrNotFound is returned for an object or a bucket that does not exist.
	ErrNotFound = errors.New("not found")
	// ErrNoBucket is returned by the methods of Dumps if a list fails with "not found". The bucket
	// does not exist, or another server responded in place of the store. It does not mean that the
	// bucket is empty.
	ErrNoBucket = errors.New("bucket not found")
	// ErrExists is returned by Put with IfAbsent if the object exists.
	ErrExists = errors.New("already exists")
	// ErrChanged is returned by Open if the object does not have the requested ETag.
	ErrChanged = errors.New("object has changed")
	// ErrCorrupt is returned if data does not match its checksum, or a record cannot be parsed.
	// Reading again does not help. Writing again may help.
	ErrCorrupt = errors.New("corrupt")
	// ErrEarlyEnd is returned if compressed data lacks its end. It wraps ErrCorrupt.
	ErrEarlyEnd = fmt.Errorf("%w: the data ends early", ErrCorrupt)
	// ErrDenied is returned if the store denies access.
	ErrDenied = errors.New("access denied")
	// ErrCredentials is returned if the credentials are invalid or have expired, if a token service
	// refuses to issue them, or if the store rejects the time in a signature. It wraps ErrDenied.
	ErrCredentials = fmt.Errorf("%w: the store does not accept the credentials", ErrDenied)
	// ErrArchived is returned if the object is in an archive storage class and must be restored
	// before it can be read.
	ErrArchived = errors.New("archived; an administrator must restore it in the object store")
	// ErrUnavailable is returned if the store does not respond, is overloaded or too slow. A later
	// retry may succeed.
	ErrUnavailable = errors.New("store unavailable")
	// ErrBusy is returned if the store responds, but limits the rate of requests or reports a
	// conflict with another request. It wraps ErrUnavailable, and has the same text.
	ErrBusy = fmt.Errorf("%w", ErrUnavailable)
	// ErrServer is returned for an HTTP status of 500 or above that has no other kind. The fault
	// can concern a single key. It wraps ErrUnavailable, and has the same text.
	ErrServer = fmt.Errorf("%w", ErrUnavailable)
	// ErrRefused is returned if the store does not support a request, or as ErrFull if it is full.
	// Only a change of the store helps. It wraps ErrUnavailable.
	ErrRefused = fmt.Errorf("%w: it is full or does not support the request", ErrUnavailable)
	// ErrFull is returned if the store or its quota is full. It wraps ErrRefused, and has the same
	// text.
	ErrFull = fmt.Errorf("%w", ErrRefused)
	// ErrInvalid is returned for an invalid name, key or option.
	ErrInvalid = errors.New("invalid")
)

// IsOutage reports whether err is an ErrUnavailable that can end without a change of the store.
func IsOutage(err error) bool { return errors.Is(err, ErrUnavailable) && !errors.Is(err, ErrRefused) }

// MissingCredentialsError is an ErrCredentials of a driver that has found no credentials.
type MissingCredentialsError struct {
	// Expected lists the places where the driver looks for them.
	Expected string
	Err      error
}

func (e *MissingCredentialsError) Error() string {
	return fmt.Sprintf("no credentials found; expected %s: %.1000v", e.Expected, e.Err)
}

// Unwrap returns ErrCredentials and the cause.
func (e *MissingCredentialsError) Unwrap() []error { return []error{ErrCredentials, e.Err} }

// Error is an error of the store with the operation and the key. Kind is one of the errors above,
// or nil.
type Error struct {
	Op string
	// Key is a key, a prefix or a bucket. It is empty for a list of the whole bucket.
	Key  string
	Kind error
	Err  error
}

func (e *Error) Error() string {
	text := e.Op
	if e.Key != "" {
		text += " " + e.Key
	}
	for _, err := range e.Unwrap() {
		text += ": " + err.Error()
	}
	return text
}

// Unwrap returns the kind and the cause.
func (e *Error) Unwrap() []error {
	var errs []error
	if e.Kind != nil {
		errs = append(errs, e.Kind)
	}
	if e.Err != nil {
		errs = append(errs, e.Err)
	}
	return errs
}

// refusedError returns an ErrRefused with the text of err, which has a kind that would mislead the
// caller.
func refusedError(op, key string, err error) error {
	return &Error{Op: op, Key: key, Kind: ErrRefused, Err: errors.New(err.Error())}
}
