// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcs

import (
	"context"
	"io"
	"net/http"
	"strings"
	"time"

	"example.io/coredump/pkg/storage/drivers/httpstore"
	"example.io/coredump/pkg/util/stall"
)

// transport sends the requests of the client library. It adds the credentials, and repeats requests
// after temporary errors, which the library only does for uploads.
type transport struct {
	client       stall.Doer
	credentials  *reloadingCredentials // nil for an emulator
	retries      httpstore.Retries
	retryTimeout time.Duration // for the requests of an upload that has begun
}

func newTransport(opts Options) (*transport, error) {
	c, err := opts.Client()
	if err != nil {
		return nil, err
	}
	t := &transport{client: c, retries: httpstore.Retries{Attempts: opts.Attempts, FirstPause: opts.FirstPause}, retryTimeout: opts.RetryTimeout()}
	if !strings.HasPrefix(opts.Endpoint, "http://") {
		t.credentials = &reloadingCredentials{client: c}
	}
	return t, nil
}

// RoundTrip implements http.RoundTripper. The library provides GetBody for all requests with a
// body.
func (t *transport) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Body != nil {
		_ = req.Body.Close()
	}
	retries := t.retries
	if s, ok := req.Context().Value(sessionKey{}).(*session); ok && s.url != "" {
		retries.Timeout = t.retryTimeout // the store would lose all parts that it has accepted
	}
	for {
		resp, err := t.send(req)
		if !temporary(resp, err) || !retries.Next(req.Context()) {
			return resp, err
		}
		if err == nil {
			_, _ = io.Copy(io.Discard, resp.Body)
			_ = resp.Body.Close()
		}
	}
}

func temporary(resp *http.Response, err error) bool {
	if err != nil {
		return true
	}
	switch s := resp.StatusCode; {
	case s == http.StatusUnauthorized: // there may be new credentials
		return true
	case s < 300, s == http.StatusConflict:
		return false
	default:
		return httpstore.IsTemporary(httpstore.KindOfStatus(s))
	}
}

// send sends the request once. It returns a httpstore.ProxyError if the response does not come from
// the store.
func (t *transport) send(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	if req.GetBody != nil {
		body, err := req.GetBody()
		if err != nil {
			return nil, err
		}
		req.Body = body
	}
	if t.credentials != nil {
		token, err := t.credentials.token(req.Context())
		if err != nil {
			return nil, err
		}
		req.Header.Set("Authorization", "Bearer "+token)
	}
	download := req.URL.Query().Get("alt") == "media"
	if download {
		// Otherwise, the store decompresses objects with the Content-Encoding gzip.
		req.Header.Set("Accept-Encoding", "gzip")
	}
	resp, err := t.client.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode == http.StatusUnauthorized && t.credentials != nil {
		t.credentials.reject()
	}
	if !download && !fromStore(resp) {
		_ = resp.Body.Close()
		return nil, httpstore.NewProxyError(resp)
	}
	if s, ok := req.Context().Value(sessionKey{}).(*session); ok && resp.Header.Get("Location") != "" {
		s.url = resp.Header.Get("Location")
	}
	return resp, nil
}

// fromStore reports whether a response has the properties of one of the store. All responses of
// Cloud Storage have an ID, and emulators return errors in JSON.
func fromStore(resp *http.Response) bool {
	contentType := resp.Header.Get("Content-Type")
	return resp.Header.Get("X-Guploader-Uploadid") != "" || strings.HasPrefix(contentType, "application/json") ||
		resp.StatusCode < 300 && !strings.HasPrefix(contentType, "text/html")
}

// sessionKey is the key of a *session in the context of an upload.
type sessionKey struct{}

// session is a resumable upload. The library does not return its URL.
type session struct{ url string }

// cancel removes the upload if it has begun, even if ctx has ended. It ignores errors, because the
// store removes unfinished uploads after a week.
func (s *store) cancel(ctx context.Context, upload *session) {
	if upload.url == "" {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.opts.Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodDelete, upload.url, nil)
	if err != nil {
		return
	}
	if resp, err := s.http.Do(req); err == nil {
		_ = resp.Body.Close()
	}
}
