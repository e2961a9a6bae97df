// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/drivers/s3"
	"example.io/coredump/pkg/storage/storagetest"
)

// A store can refuse all writes for hours. The log must not repeat the error for each dump. Unless
// the store refuses a request before its body, it must not receive all cores again and again.
func TestStoreThatRefusesWrites(t *testing.T) {
	for name, c := range map[string]struct {
		refuses func(storage.PutOptions) bool
		kind    error
	}{
		"no conditional writes": {func(opts storage.PutOptions) bool { return opts.IfAbsent }, storage.ErrRefused},
		"a full store":          {func(storage.PutOptions) bool { return true }, storage.ErrRefused},
		"invalid credentials":   {func(storage.PutOptions) bool { return true }, storage.ErrCredentials},
	} {
		t.Run(name, func(t *testing.T) {
			var repaired atomic.Bool
			var cores, refused atomic.Int32
			r := start(t, func(o *Options, b *storagetest.Faulty) {
				o.Workers = 1
				store := b.Bucket
				b.Bucket = putBucket{store, func(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
					if strings.Contains(key, ".core") {
						cores.Add(1)
					}
					if repaired.Load() || !c.refuses(opts) {
						return store.Put(ctx, key, r, opts)
					}
					refused.Add(1)
					_, _ = io.Copy(io.Discard, r)
					return storage.Object{}, &storage.Error{Op: "put", Key: key, Kind: c.kind}
				}}
			})
			dumps := []*fakeDump{newDump("a"), newDump("b2"), newDump("c33")}
			for _, d := range dumps {
				r.Offer(d)
			}
			eventually(t, "several attempts have failed", func() bool { return refused.Load() > 10 })
			if n := cores.Load(); n != 1 && c.kind == storage.ErrRefused {
				t.Errorf("the store received %d cores", n)
			}
			if err := r.AccessError(); !errors.Is(err, c.kind) {
				t.Errorf("the pool is ready: %v", err)
			}
			repaired.Store(true)
			eventually(t, "all dumps are stored", func() bool { return dumps[0].removed() && dumps[1].removed() && dumps[2].removed() })
			if err := r.AccessError(); err != nil || len(r.stored(t)) != len(dumps) {
				t.Errorf("after the repair: %v, %d dumps", err, len(r.stored(t)))
			}
			r.stop()
			for _, line := range []string{"rejects uploads", "accepts uploads again"} {
				if n := strings.Count(r.log.String(), line); n != 1 {
					t.Errorf("the log contains %d times %q, want once:\n%s", n, line, r.log.String())
				}
			}
		})
	}
}

// A bucket with a retention policy never replaces an object.
func TestDumpsAreStoredInImmutableStoreAfterOutage(t *testing.T) {
	r := start(t, func(o *Options, b *storagetest.Faulty) {
		o.Workers = 1
		store := b.Bucket
		outage := 2 // requests that fail
		b.Bucket = putBucket{store, func(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
			if outage > 0 {
				outage--
				return storage.Object{}, &storage.Error{Op: "put", Key: key, Kind: storage.ErrUnavailable}
			}
			absent := opts
			absent.IfAbsent = true
			o, err := store.Put(ctx, key, r, absent)
			if errors.Is(err, storage.ErrExists) && !opts.IfAbsent {
				err = &storage.Error{Op: "put", Key: key, Kind: storage.ErrDenied}
			}
			return o, err
		}}
	})
	dumps := []*fakeDump{newDump("a"), newDump("b2")}
	for _, d := range dumps {
		r.Offer(d)
	}
	eventually(t, "all dumps are stored", func() bool { return dumps[0].removed() && dumps[1].removed() })
}

// Consoles of stores, maintenance pages and many other websites return 200 for every request.
func TestDumpStaysOnNodeIfWebsiteRespondsInsteadOfStore(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "id")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	t.Setenv("AWS_CONFIG_FILE", os.DevNull)
	for name, c := range map[string]struct {
		head int
		body string
	}{
		"HTML":                 {200, "<!doctype html><html><body>Console</body></html>"},
		"JSON":                 {200, "{}"},
		"text":                 {200, "ok"},
		"nothing":              {200, ""},
		"nothing, and no HEAD": {404, ""},
	} {
		for _, checksum := range s3.Checksums() {
			t.Run(name+" "+checksum, func(t *testing.T) {
				var requests atomic.Int32
				site := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					requests.Add(1)
					if r.Method == http.MethodHead {
						w.WriteHeader(c.head)
					}
					_, _ = io.WriteString(w, c.body)
				}))
				site.Start()
				bucket, err := s3.Open(t.Context(), s3.Options{Bucket: "dumps", Endpoint: site.URL, PathStyle: true, Checksum: checksum, Attempts: 1})
				if err != nil {
					t.Fatal(err)
				}
				r := start(t, func(_ *Options, b *storagetest.Faulty) { b.Bucket = bucket })
				d := newDump("a")
				r.Offer(d)
				eventually(t, "several attempts", func() bool { return requests.Load() > 10 || d.removed() })
				r.stop()
				if d.removed() {
					t.Error("the dump has been removed from the node")
				}
			})
		}
	}
}
