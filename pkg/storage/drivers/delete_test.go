// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package drivers

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"example.io/coredump/test/required"
)

// gc deletes in many directories at the same time. Stores limit the rate of the whole bucket.
func TestConcurrentDeletesShareOneLimit(t *testing.T) {
	const limit, callers = 16, 16
	t.Setenv("AZURE_STORAGE_KEY", "a2V5")
	for p, status := range map[protocol]int{ofGCS: http.StatusNoContent, ofAzure: http.StatusAccepted} {
		t.Run(p.url, func(t *testing.T) {
			var requests, connections atomic.Int64
			full, release := context.WithCancel(t.Context())
			defer release()
			server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if requests.Add(1) == limit {
					release()
				}
				<-full.Done()
				w.Header().Set("X-Ms-Request-Id", "id")
				w.WriteHeader(status)
			}))
			// A request opens a connection only if all others are in use.
			server.Config.ConnState = func(_ net.Conn, state http.ConnState) {
				if state == http.StateNew {
					connections.Add(1)
				}
			}
			server.Start()
			t.Cleanup(server.Close)
			b, err := Open(t.Context(), p.url+"?endpoint="+server.URL)
			required.NoError(t, err)
			var calls sync.WaitGroup
			for range callers {
				calls.Go(func() {
					if failed, err := b.Delete(t.Context(), slices.Repeat([]string{"ns/key"}, limit)...); err != nil {
						t.Errorf("Delete returns %v, %v; want no failure", failed, err)
					}
				})
			}
			calls.Wait()
			if n := connections.Load(); n != limit {
				t.Errorf("%d calls of Delete use %d connections, want %d", callers, n, limit)
			}
		})
	}
}
