// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package drivers

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/test/required"
)

// gc deletes in many directories at the same time. Stores limit the rate of the whole bucket.
func TestConcurrentDeletesShareOneLimit(t *testing.T) {
	const limit, callers = 16, 16
	t.Setenv("AZURE_STORAGE_KEY", "a2V5")
	for p, status := range map[protocol]int{ofGCS: http.StatusNoContent, ofAzure: http.StatusAccepted} {
		t.Run(p.url, func(t *testing.T) {
			var running atomic.Int64
			var exceeded atomic.Bool
			full, release := context.WithCancel(t.Context())
			defer release()
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				switch n := running.Add(1); {
				case n == limit:
					// The time only gives further requests the chance to arrive.
					time.AfterFunc(100*time.Millisecond, release)
				case n > limit:
					exceeded.Store(true)
				}
				<-full.Done()
				running.Add(-1)
				w.Header().Set("X-Ms-Request-Id", "id")
				w.WriteHeader(status)
			}))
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
			if exceeded.Load() {
				t.Errorf("%d calls of Delete send more than %d requests at once, want at most that", callers, limit)
			}
		})
	}
}
