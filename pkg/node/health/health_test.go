// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package health

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

var must = required.NoError

type fakeWatcher struct {
	scanned bool
	err     error
}

func (w *fakeWatcher) Scanned() bool { return w.scanned }
func (w *fakeWatcher) Alive() error  { return w.err }

type fakePool struct{ err, accessErr error }

func (p *fakePool) Alive() error       { return p.err }
func (p *fakePool) AccessError() error { return p.accessErr }

func TestProbes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		bucket := &testNode{answer: always(nil)}
		watcher := &fakeWatcher{}
		pool := &fakePool{}
		synced := false
		stopping := make(chan struct{})
		var componentErr error
		h := &Health{
			Store: bucket, Synced: func() bool { return synced }, Stopping: stopping,
			StoreUnavailable: func(context.Context, string) {}, ComponentErr: func() error { return componentErr },
		}
		h.Observe(pool, watcher)
		handler := h.handler()
		expect := func(when, startup, live, ready string) {
			t.Helper()
			for path, want := range map[string]string{"/startupz": startup, "/livez": live, "/readyz": ready} {
				resp := httptest.NewRecorder()
				handler.ServeHTTP(resp, httptest.NewRequest(http.MethodGet, path, nil))
				if ok := resp.Code == http.StatusOK; ok != (want == "ok") || !strings.Contains(resp.Body.String(), want) {
					t.Errorf("%s: %s returns %d %q, want %q", when, path, resp.Code, resp.Body, want)
				}
			}
		}
		expect("at the start", "not been scanned", "ok", "not been scanned")
		watcher.scanned = true
		expect("after the first scan", "ok", "ok", "pods of this node")
		synced = true
		expect("when the pods are known", "ok", "ok", "waiting for the first response")
		go h.WatchStore(t.Context())
		synctest.Wait()
		expect("when the store has answered", "ok", "ok", "ok")
		bucket.answerWith(always(storage.ErrUnavailable))
		advance(StoreInterval + storeJitter)
		expect("when the store is unavailable", "ok", "ok", "store unavailable")
		bucket.answerWith(always(nil))
		advance(outagePause)
		expect("when the store is available again", "ok", "ok", "ok")
		pool.accessErr = storage.ErrDenied
		expect("when uploads are rejected", "ok", "ok", "rejects uploads")
		pool.accessErr = nil
		pool.err = errors.New("a worker is stuck")
		expect("when a worker is stuck", "ok", "a worker is stuck", "ok")
		pool.err = nil
		componentErr = errors.New("/opt is full")
		expect("when a component has failed", "ok", "ok", "/opt is full")
		componentErr = nil
		watcher.err = errors.New("a loop is stuck")
		expect("when a loop is stuck", "ok", "a loop is stuck", "ok")
		watcher.err = nil
		close(stopping)
		expect("during shutdown", "ok", "ok", "stopping")
	})
}
