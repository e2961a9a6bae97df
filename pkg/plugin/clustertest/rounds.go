// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"
)

// delay is the time that each request to a distantServer takes.
const delay = 50 * time.Millisecond

// distantServer serves requests after a delay, without a network.
type distantServer struct{ http.Handler }

func (s distantServer) RoundTrip(r *http.Request) (*http.Response, error) {
	<-time.After(delay)
	w := httptest.NewRecorder()
	s.ServeHTTP(w, r.Clone(r.Context()))
	return w.Result(), nil
}

// Rounds runs a command line with the clock of package synctest, and returns the length of its
// longest sequence of requests. The command must succeed, and must not use the network itself.
func (c *Cluster) Rounds(t *testing.T, args ...string) (rounds int) {
	t.Helper()
	// client-go uses this transport without TLS. New has made sure that the test is not parallel.
	original := http.DefaultTransport
	defer func() { http.DefaultTransport = original }()
	http.DefaultTransport = distantServer{c.handler()}
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		if code := c.RunIn(t.Context(), args...); code != 0 {
			t.Errorf("%v: exit code %d, want 0:\n%s", args, code, &c.Err)
		}
		rounds = int(time.Since(start) / delay)
	})
	return rounds
}

// DeletedWorkloads adds a group for each of n Deployments that no longer exist.
func (c *Cluster) DeletedWorkloads(n int) {
	for i := range n {
		name := fmt.Sprint("preview", i)
		g := c.Group(name+"-1", "parse", 3, time.Hour)
		g.Spec.Workload = "deployment/" + name
		g.Labels = map[string]string{"app": name}
	}
}
