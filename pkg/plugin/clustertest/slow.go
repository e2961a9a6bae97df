// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// Never is a delay that no command survives without a time limit.
const Never = 24 * time.Hour

// Delays returns the time that a request takes.
type Delays func(*http.Request) time.Duration

// Delay returns a delay for the requests with a path that has one of the suffixes. Others take no
// time.
func Delay(d time.Duration, suffixes ...string) Delays {
	return func(r *http.Request) time.Duration {
		for _, suffix := range suffixes {
			if strings.HasSuffix(r.URL.Path, suffix) {
				return d
			}
		}
		return 0
	}
}

// distantServer serves requests after a delay, without a network.
type distantServer struct {
	http.Handler
	delay Delays
}

func (s distantServer) RoundTrip(r *http.Request) (*http.Response, error) {
	select {
	case <-time.After(s.delay(r)):
	case <-r.Context().Done():
	}
	if err := r.Context().Err(); err != nil {
		return nil, err
	}
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r.Clone(r.Context()))
	return w.Result(), nil
}

// Slowly calls f with the clock of package synctest, and returns the time that it takes. The
// clients that f creates get their responses after a delay. f must not use the network itself.
func (c *Cluster) Slowly(t *testing.T, delay Delays, f func(*testing.T)) (took time.Duration) {
	t.Helper()
	// client-go uses this transport without TLS. New has made sure that the test is not parallel.
	original := http.DefaultTransport
	defer func() { http.DefaultTransport = original }()
	http.DefaultTransport = distantServer{c.handler(), delay}
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		f(t)
		took = time.Since(start)
	})
	return took
}
