// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storagetest

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync/atomic"
	"testing"
)

// Proxy forwards requests to a store, and injects errors. It stops at the end of the test.
type Proxy struct {
	// URL replaces the endpoint of the store.
	URL string

	fault  atomic.Pointer[func(http.ResponseWriter, *http.Request) bool]
	change atomic.Pointer[func(*http.Response)]
}

// StartProxy starts a proxy for a server.
func StartProxy(t testing.TB, s *Server) *Proxy {
	t.Helper()
	target, err := url.Parse(s.Endpoint)
	if err != nil {
		t.Fatal(err)
	}
	p := &Proxy{}
	forward := &httputil.ReverseProxy{
		Rewrite:   func(r *httputil.ProxyRequest) { r.SetURL(target); r.Out.Host = r.In.Host },
		Transport: &http.Transport{TLSClientConfig: insecure},
		ModifyResponse: func(resp *http.Response) error {
			if change := p.change.Load(); change != nil {
				(*change)(resp)
			}
			return nil
		},
		ErrorLog:     log.New(io.Discard, "", 0),
		ErrorHandler: func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) },
	}
	front := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fault := p.fault.Load(); fault != nil && (*fault)(w, r) {
			return
		}
		forward.ServeHTTP(w, r)
	}))
	front.Start()
	p.URL = front.URL
	return p
}

// FailOn sets the function that can handle a request in place of the store. It returns false to
// forward the request, which it may change.
func (p *Proxy) FailOn(fault func(w http.ResponseWriter, r *http.Request) bool) {
	p.fault.Store(&fault)
}

// ChangeResponses sets the function that changes the responses of the store.
func (p *Proxy) ChangeResponses(change func(*http.Response)) { p.change.Store(&change) }

// Cut closes the connection instead of a response. It can be used in FailOn.
func Cut(http.ResponseWriter) bool { panic(http.ErrAbortHandler) }
