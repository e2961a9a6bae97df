// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/registry/download/httprange"
)

// server serves one object, with configurable failures.
type server struct {
	http *httptest.Server

	mu       sync.Mutex
	object   []byte
	etag     string
	noRanges bool // neither ranges nor entity tags
	// respond is called first. It reports whether it has sent the response to request n.
	respond func(n int64, w http.ResponseWriter, r *http.Request) bool
	// cutAfter returns the number of bytes after which the server closes the connection. size is
	// that of the response.
	cutAfter func(request, size int64) int64
	// beforeWrite is called before each block of 32 KiB.
	beforeWrite func(r *http.Request)

	requests atomic.Int64
	sent     atomic.Int64
}

func newServer(t testing.TB, object []byte) *server {
	s := &server{object: object, etag: `"one"`}
	s.http = httptest.NewTestServer(t, s)
	s.http.Start()
	return s
}

func (s *server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	n := s.requests.Add(1)
	s.mu.Lock()
	respond := s.respond
	s.mu.Unlock()
	if respond != nil && respond(n, w, r) {
		return
	}
	s.mu.Lock()
	object := s.object
	etag := s.etag
	noRanges := s.noRanges
	cutAfter := s.cutAfter
	beforeWrite := s.beforeWrite
	s.mu.Unlock()
	rep := httprange.Representation{Size: int64(len(object)), ETag: etag, Seekable: true}
	if noRanges {
		rep = httprange.Representation{Size: -1}
	}
	a := httprange.Decide(r.Method, r.Header, rep)
	a.SetHeader(w.Header())
	w.WriteHeader(a.Code)
	if a.Code >= 300 {
		return
	}
	body := object[a.Offset:]
	if a.Length >= 0 {
		body = body[:a.Length]
	}
	end := len(body)
	if cutAfter != nil && end > 1 { // not for the probe
		end = min(end, int(cutAfter(n, int64(end))))
	}
	for sent := 0; sent < end; {
		if beforeWrite != nil {
			beforeWrite(r)
		}
		m, err := w.Write(body[sent:min(end, sent+32<<10)])
		s.sent.Add(int64(m))
		sent += m
		if err != nil {
			return
		}
	}
	if end < len(body) {
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}
}

// set changes the server while it may handle requests.
func (s *server) set(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
}

// stopAfter calls stop after the server has sent n bytes more. It then sends nothing until the
// client closes its connections.
func (s *server) stopAfter(n int64, stop func()) {
	n += s.sent.Load()
	s.set(func() {
		s.beforeWrite = func(r *http.Request) {
			if s.sent.Load() >= n {
				stop()
				<-r.Context().Done()
				panic(http.ErrAbortHandler)
			}
		}
	})
}

func (s *server) Object() *Object {
	return &Object{Client: http.DefaultClient, RangeURL: s.http.URL + "/dump", StreamURL: s.http.URL + "/proxy"}
}
