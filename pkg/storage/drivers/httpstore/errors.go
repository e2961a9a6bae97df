// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package httpstore

import (
	"context"
	"errors"
	"fmt"
	"net/http"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/util/safetext"
)

// fail adds the operation, the key and the kind to an error of the client.
func (b *Bucket) fail(ctx context.Context, op, key string, err error) error {
	if err == nil {
		return nil
	}
	kind := b.Client.Kind(err)
	if kind == storage.ErrExists && !errors.Is(err, kind) {
		kind = nil // only Put with IfAbsent returns it: nodes remove the dumps that exist in the store
	}
	if source, ok := errors.AsType[storage.SourceError](err); ok {
		return &storage.Error{Op: op, Key: key, Err: source.Err}
	}
	if ctx.Err() != nil && IsTemporary(kind) {
		return &storage.Error{Op: op, Key: key, Err: ctx.Err()} // the context ended before the response
	}
	if missing, ok := errors.AsType[*storage.MissingCredentialsError](err); ok {
		return &storage.Error{Op: op, Key: key, Err: missing}
	}
	if kind != nil && errors.Is(err, kind) {
		kind = nil // err contains it
	}
	return &storage.Error{Op: op, Key: key, Kind: kind, Err: b.Client.Explain(err)}
}

// KindOf returns the kind that err wraps, or nil.
func KindOf(err error) error {
	for _, kind := range []error{storage.ErrInvalid, storage.ErrExists, storage.ErrChanged, storage.ErrCorrupt,
		storage.ErrCredentials, storage.ErrBusy, storage.ErrServer, storage.ErrUnavailable} {
		if errors.Is(err, kind) {
			return kind
		}
	}
	return nil
}

// KindOfStatus returns the kind of a response with an HTTP status of at least 300, or nil.
func KindOfStatus(status int) error {
	switch {
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return storage.ErrDenied
	case status == http.StatusNotFound:
		return storage.ErrNotFound
	case status == http.StatusPreconditionFailed: // of Put; the other requests return ErrChanged
		return storage.ErrExists
	case status == http.StatusNotImplemented:
		return storage.ErrRefused
	case status == http.StatusInsufficientStorage:
		return storage.ErrFull
	case status == http.StatusTooManyRequests, status == http.StatusConflict:
		return storage.ErrBusy
	case status == http.StatusRequestTimeout:
		return storage.ErrUnavailable
	case status >= 500:
		return storage.ErrServer
	}
	return nil // such as another region
}

// IsTemporary reports whether a request that failed with the kind can succeed without a change of
// the store.
func IsTemporary(kind error) bool {
	return kind == storage.ErrUnavailable || kind == storage.ErrBusy || kind == storage.ErrServer
}

const (
	// maxMessage limits a store's message, in characters. AWS names the reason of a denial only
	// after about 400 characters.
	maxMessage = 1000
	// maxCorruptMessage is lower, because the API shows the text of ErrCorrupt to tenants.
	maxCorruptMessage = 200
)

// Message returns the message of a store, cut to the limit for an error of the kind.
func Message(text string, kind error) string {
	if errors.Is(kind, storage.ErrCorrupt) {
		return fmt.Sprintf("%.*s", maxCorruptMessage, text)
	}
	return fmt.Sprintf("%.*s", maxMessage, text)
}

// Explained is an error with a shorter text.
type Explained struct {
	Text string
	Err  error
}

// Error returns the text without the credentials of URLs. The client libraries quote those of their
// environment variables.
func (e Explained) Error() string { return safetext.RedactURLs(e.Text) }

// Unwrap returns the original error.
func (e Explained) Unwrap() error { return e.Err }
