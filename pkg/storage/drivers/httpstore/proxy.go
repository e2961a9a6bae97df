// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package httpstore

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"

	"example.io/coredump/pkg/storage"
)

// ProxyError is the response of a proxy, an ingress or a load balancer instead of the store.
type ProxyError struct {
	name   string // from its headers; may be empty
	status int
}

func (e *ProxyError) Error() string {
	text := "a proxy or ingress answered in place of the store"
	if e.name != "" {
		text = fmt.Sprintf("a proxy or ingress (%.80q) answered in place of the store", e.name)
	}
	text += fmt.Sprintf(": HTTP status %d %s", e.status, http.StatusText(e.status))
	if e.status == http.StatusRequestEntityTooLarge {
		text += "; raise its limit for request bodies above part-size"
	}
	return text
}

// Unwrap returns ErrUnavailable for all statuses except 413, because a 403 or 404 of a proxy does
// not refer to credentials or objects. For 413 it returns ErrInvalid, because a retry does not
// help. For 429, the error is also ErrBusy, and from 500 on ErrServer.
func (e *ProxyError) Unwrap() error {
	switch {
	case e.status == http.StatusRequestEntityTooLarge:
		return storage.ErrInvalid
	case e.status == http.StatusTooManyRequests:
		return storage.ErrBusy
	case e.status >= 500:
		return storage.ErrServer
	}
	return storage.ErrUnavailable
}

// NewProxyError returns the error for a response that does not come from the store.
func NewProxyError(resp *http.Response) *ProxyError {
	return &ProxyError{name: cmp.Or(resp.Header.Get("Server"), resp.Header.Get("Via")), status: resp.StatusCode}
}

// refusedConnect returns an error if an egress proxy rejects the connection to the store. Use it as
// OnProxyConnectResponse of http.Transport, because the error of the transport contains only the
// text of the status.
func refusedConnect(_ context.Context, _ *url.URL, _ *http.Request, resp *http.Response) error {
	if resp.StatusCode == http.StatusOK {
		return nil
	}
	return NewProxyError(resp)
}
