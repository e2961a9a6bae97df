// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"bytes"
	"context"
	"io"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
)

// lagging is a bucket that begins large responses so slowly that the server requests pieces.
type lagging struct {
	storage.Bucket
	pieces  atomic.Int32
	removed atomic.Bool // requests for pieces do not find the object
}

func (l *lagging) Open(ctx context.Context, key, etag string, offset, length int64) (io.ReadCloser, error) {
	if offset > 0 && length > 1<<20 {
		l.pieces.Add(1)
		if l.removed.Load() {
			return nil, &storage.Error{Op: "open", Key: key, Kind: storage.ErrNotFound}
		}
	}
	r, err := l.Bucket.Open(ctx, key, etag, offset, length)
	if err == nil && length > large {
		r = &lateBody{ReadCloser: r}
	}
	return r, err
}

type lateBody struct {
	io.ReadCloser
	delay sync.Once
}

func (b *lateBody) Read(p []byte) (int, error) {
	b.delay.Do(func() { time.Sleep(50 * time.Millisecond) }) // any longer delay has the same effect
	return b.ReadCloser.Read(p)
}

// The pool is sufficient for one download, so each one shows that the previous one has returned it.
func TestDownloadsInPieces(t *testing.T) {
	store := &lagging{}
	f := start(t, func(c *Config) {
		store.Bucket = c.Bucket
		c.Bucket = store
		c.ReadAheadMemory = 24 << 20
	})
	core := random(27 << 20)
	k := f.put("shop", "web-0", "app", 1, core)
	path := shopDumps + "/" + k.Name() + "/dump?format="
	awaitEnd := func() {
		f.eventually("the end of the download",
			func() bool { return f.metric("coredump_apiserver_downloads_inflight") == 0 })
	}
	for _, format := range []string{"tar.gz", "tar.zst"} {
		store.removed.Store(false)
		f.begin(f.client, path+format).Close()
		awaitEnd()
		store.removed.Store(true)
		if code, _, data := f.try("admin", "GET", path+format); code != 0 {
			t.Errorf("%s of a removed core has status %d and %d bytes, want an aborted response", format, code, len(data))
		}
		awaitEnd()
	}
	store.removed.Store(false)
	store.pieces.Store(0)
	code, _, data := f.try("admin", "GET", path+"core", "Range", "bytes=7-")
	if n := store.pieces.Load(); code != http.StatusPartialContent || !bytes.Equal(data, core[7:]) || n == 0 {
		t.Errorf("a range has status %d and %d bytes from %d pieces, want the core from several", code, len(data), n)
	}
}
