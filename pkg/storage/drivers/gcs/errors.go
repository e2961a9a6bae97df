// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcs

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"cloud.google.com/go/auth"
	"google.golang.org/api/googleapi"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/httpstore"
)

// Kind implements httpstore.Client.
// https://cloud.google.com/storage/docs/json_api/v1/status-codes
func (*store) Kind(err error) error {
	if kind := httpstore.KindOf(err); kind != nil || err == nil {
		return kind
	}
	var token *auth.Error
	if errors.As(err, &token) && token.Response != nil && token.Response.StatusCode < 500 {
		return storage.ErrCredentials
	}
	switch s := status(err); {
	case s == 0: // there is no valid response: no connection, no credentials, a timeout, or no JSON
		return storage.ErrUnavailable
	case s == http.StatusUnauthorized:
		return storage.ErrCredentials
	case s == http.StatusGone: // the store has lost the upload; a new one may succeed
		return storage.ErrUnavailable
	case s == http.StatusBadRequest && strings.Contains(err.Error(), "doesn't match calculated"): // a checksum
		return storage.ErrCorrupt
	default:
		return httpstore.KindOfStatus(s)
	}
}

// Explain implements httpstore.Client.
func (s *store) Explain(err error) error {
	var api *googleapi.Error
	var urlErr *url.Error
	switch {
	case errors.As(err, &api):
		text := cmp.Or(api.Message, api.Body, http.StatusText(api.Code))
		text, _, _ = strings.Cut(strings.TrimSpace(text), "\n")
		text = httpstore.Message(text, s.Kind(err))
		return httpstore.Explained{Text: fmt.Sprintf("%s, HTTP status %d", text, api.Code), Err: err}
	case errors.As(err, &urlErr):
		return httpstore.Explained{Text: urlErr.Err.Error(), Err: err}
	}
	return err
}
