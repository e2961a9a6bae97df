// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"time"
)

// linkBurst is the time for which a connection can catch up after its reader has paused, as with
// the buffer of a socket.
const linkBurst = 20 * time.Millisecond

// slowLink describes the network to a store.
type slowLink struct {
	delay time.Duration // of each response
	rate  int           // bytes per second of each connection
}

// startProxy starts a proxy for the server at target. The caller must close it.
func (l slowLink) startProxy(target *url.URL) *httptest.Server {
	return httptest.NewServer(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(target)
			r.Out.Host = r.In.Host // a part of the signature
			if r.Out.Body != nil {
				r.Out.Body = l.pace(r.Out.Body)
			}
		},
		ModifyResponse: func(resp *http.Response) error {
			time.Sleep(l.delay)
			resp.Body = l.pace(resp.Body)
			return nil
		},
		Transport: &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true},
		ErrorLog:  log.New(io.Discard, "", 0), // clients report their errors, and can cancel requests
	})
}

func (l slowLink) pace(body io.ReadCloser) io.ReadCloser {
	return &pacedBody{ReadCloser: body, rate: l.rate, due: time.Now()}
}

// pacedBody returns at most rate bytes per second.
type pacedBody struct {
	io.ReadCloser
	rate int
	due  time.Time // of the last byte that was read
}

func (b *pacedBody) Read(p []byte) (int, error) {
	if earliest := time.Now().Add(-linkBurst); b.due.Before(earliest) {
		b.due = earliest
	}
	n, err := b.ReadCloser.Read(p)
	b.due = b.due.Add(time.Duration(n) * time.Second / time.Duration(b.rate))
	time.Sleep(time.Until(b.due))
	return n, err
}
