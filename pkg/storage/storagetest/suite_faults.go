// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storagetest

import (
	"bytes"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
)

// faulty is a bucket behind a proxy. Requests of the test itself do not use the proxy.
type faulty struct {
	storage.Bucket
	direct storage.Bucket
	*Proxy
	server *Server
	open   func(endpoint string, timeout time.Duration) storage.Bucket
}

// RunFaults checks how the driver of a store with an HTTP API handles errors of the network and of
// the store. create creates a bucket in the server and returns a function that opens it with
// another endpoint and timeout. The driver should use the options of Transfer, and 2 attempts.
func RunFaults(t *testing.T, server *Server,
	create func(t *testing.T) func(endpoint string, timeout time.Duration) storage.Bucket) {
	for _, c := range []struct {
		name string
		run  func(*testing.T, faulty)
	}{
		{"Put repeats requests after temporary errors", putRetries},
		{"Put in parts continues after an outage", putContinues},
		{"Put in parts of an existing object is not repeated", putExisting},
		{"Put returns ErrCorrupt if data changes in transit", putChecksum},
		{"a reader fails if the connection breaks", readFails},
		{"a hanging store returns ErrUnavailable", hanging},
		{"a missing field of a response causes an error or changes nothing", missingFields},
	} {
		t.Run(c.name, func(t *testing.T) {
			open := create(t)
			proxy := StartProxy(t, server)
			c.run(t, faulty{open(proxy.URL, time.Minute), open(server.Endpoint, time.Minute), proxy, server, open})
		})
	}
}

func putExisting(t *testing.T, f faulty) {
	Put(t, f.direct, "ns/key", Bytes(100))
	var mu sync.Mutex
	sent := map[string]int{}
	f.FailOn(func(_ http.ResponseWriter, r *http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		sent[r.Method+r.URL.String()+r.Header.Get("Content-Range")]++
		return false
	})
	_, err := f.Put(t.Context(), "ns/key", Stream(Bytes(6*mib)), storage.PutOptions{IfAbsent: true})
	IsError(t, err, storage.ErrExists, "ns/key")
	for request, n := range sent {
		if n > 2 { // the removal of the parts can look like their upload
			t.Errorf("%d times %s", n, request)
		}
	}
}

func putRetries(t *testing.T, f faulty) {
	var mu sync.Mutex
	seen := map[string]bool{}
	f.FailOn(func(w http.ResponseWriter, r *http.Request) bool {
		mu.Lock()
		defer mu.Unlock()
		if request := r.Method + r.URL.String(); !seen[request] {
			seen[request] = true
			w.WriteHeader(http.StatusServiceUnavailable)
			return true
		}
		return false
	})
	for _, size := range []int{100, 7 * mib} {
		data := Bytes(size)
		if _, err := f.Put(t.Context(), "ns/key", Stream(data), storage.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		if got := read(t, f.direct, "ns/key", "", 0, -1); !bytes.Equal(got, data) {
			t.Errorf("got %d bytes that differ from the %d that were sent", len(got), size)
		}
	}
}

// putContinues loses more requests with parts in a row than the driver repeats by default.
func putContinues(t *testing.T, f faulty) {
	var parts atomic.Int64
	f.FailOn(func(w http.ResponseWriter, r *http.Request) bool {
		if r.ContentLength < mib {
			return false
		}
		if n := parts.Add(1); n == 1 || n > 4 {
			return false
		}
		_, _ = io.Copy(io.Discard, r.Body)
		w.WriteHeader(http.StatusServiceUnavailable)
		return true
	})
	data := Bytes(7 * mib)
	if _, err := f.Put(t.Context(), "ns/key", Stream(data), storage.PutOptions{}); err != nil {
		t.Fatal(err)
	}
	if got := read(t, f.direct, "ns/key", "", 0, -1); !bytes.Equal(got, data) {
		t.Errorf("got %d bytes that differ from the %d that were sent", len(got), len(data))
	}
}

func putChecksum(t *testing.T, f faulty) {
	for _, size := range []int{100, 6 * mib} {
		data := Bytes(size)
		f.FailOn(func(_ http.ResponseWriter, r *http.Request) bool {
			body := must(io.ReadAll(r.Body))(t)
			if begin := bytes.Index(body, data[:16]); begin >= 0 { // the first part
				body[begin+50] ^= 1
			}
			r.Body = io.NopCloser(bytes.NewReader(body))
			return false
		})
		_, err := f.Put(t.Context(), "ns/key", Stream(data), storage.PutOptions{})
		IsError(t, err, storage.ErrCorrupt, "ns/key")
		_, err = f.direct.Stat(t.Context(), "ns/key")
		IsError(t, err, storage.ErrNotFound, "ns/key")
	}
	noUploads(t, f.direct)
}
