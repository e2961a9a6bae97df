// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"example.io/coredump/test/cluster"
	"example.io/coredump/test/required"
)

// storeProxy passes the requests of the node handler to the store, and can hold uploads of cores.
type storeProxy struct {
	// url is the value for --store.
	url string
	// holds contains a *hold for each namespace that has one.
	holds sync.Map
}

// hold delays the uploads of the cores of a namespace.
type hold struct {
	// release lets the uploads continue. The end of the test also calls it.
	release  context.CancelFunc
	released <-chan struct{}
	reached  atomic.Bool
}

// startStoreProxy starts a proxy that ends with the process. While the store is down, it closes
// each connection without an answer.
func (f *fixture) startStoreProxy(t *testing.T) *storeProxy {
	t.Helper()
	listener, err := net.Listen("tcp", cluster.NodeAddress+":0")
	required.NoError(t, err)
	store, err := url.Parse(f.store.Endpoint)
	required.NoError(t, err)
	forward := httputil.NewSingleHostReverseProxy(store)
	forward.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	p := &storeProxy{url: (&cluster.Store{Endpoint: "http://" + listener.Addr().String()}).URL()}
	go func() {
		_ = http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			p.wait(strings.TrimPrefix(r.URL.Path, "/"+cluster.Bucket+"/"))
			forward.ServeHTTP(w, r)
		}))
	}()
	return p
}

// wait blocks while the object with a key is held.
func (p *storeProxy) wait(key string) {
	namespace, _, _ := strings.Cut(key, "/")
	if value, ok := p.holds.Load(namespace); ok && strings.HasSuffix(key, ".core.zst") {
		h := value.(*hold)
		h.reached.Store(true)
		<-h.released
	}
}

func (p *storeProxy) hold(t *testing.T, namespace string) *hold {
	ctx, release := context.WithCancel(t.Context())
	h := &hold{release: release, released: ctx.Done()}
	p.holds.Store(namespace, h)
	return h
}

// checkReached returns an error until an upload waits.
func (h *hold) checkReached(context.Context) error {
	if !h.reached.Load() {
		return errors.New("no upload of a core has reached the proxy, want one")
	}
	return nil
}
