// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestPiecesGrowOnlyAsFarAsItHelps(t *testing.T) {
	const usual = 60 * time.Millisecond
	for name, test := range map[string]struct {
		length       int64
		workers      int
		delay        time.Duration
		link, output time.Duration // bytes per second
		want         int64
	}{
		"fast link":    {1 << 30, 4, usual, 70e6, 1e9, 16 << 20},
		"one worker":   {1 << 30, 1, usual, 70e6, 1e9, 16 << 20},
		"many workers": {1 << 30, 16, usual, 70e6, 1e10, 4 << 20},
		"medium range": {80 << 20, 4, usual, 70e6, 1e9, 5 << 20},
		"short range":  {16 << 20, 4, usual, 70e6, 1e9, 2 << 20},
		"slow link":    {1 << 30, 4, usual, 100e3, 1e9, 256 << 10},
		"slow output":  {1 << 30, 4, usual, 70e6, 20e6, 2 << 20},
		"long delay":   {1 << 30, 4, 2 * time.Second, 4e6, 1e9, 16 << 20},
	} {
		p := newPieceSizer(test.length, test.workers)
		for range 10 {
			n := time.Duration(p.size) * time.Second
			p.adapt(test.delay, test.delay+n/test.link, n/test.output)
		}
		if p.size != test.want {
			t.Errorf("%s: the pieces have %d bytes, want %d", name, p.size, test.want)
		}
		p.adapt(time.Minute, time.Minute, 0) // as behind the data of other workers
		if want := max(test.want/2, minPiece); p.size != want {
			t.Errorf("%s: after a slow request, the pieces have %d bytes, want %d", name, p.size, want)
		}
	}
}

func TestPiecesFollowARisingDelay(t *testing.T) {
	p := newPieceSizer(1<<30, 4)
	p.adapt(60*time.Millisecond, 70*time.Millisecond, 0)
	for range 12 {
		p.adapt(1100*time.Millisecond, 1100*time.Millisecond+time.Duration(p.size)*time.Second/10e6, 0)
	}
	if p.size != maxPiece {
		t.Errorf("the pieces have %d bytes, want %d", p.size, maxPiece)
	}
}

func TestPiecesDoNotStallBehindAProxyThatBuffers(t *testing.T) {
	p := newPieceSizer(1<<30, 4)
	for range 12 {
		wait := time.Duration(p.size) * time.Second / 50e3
		if wait >= stallTimeout {
			t.Fatalf("a piece of %d bytes waits for %v, want less than %v", p.size, wait, stallTimeout)
		}
		p.adapt(wait, wait, 0)
	}
}

// distantServer is a transport that delays each response of a server.
type distantServer struct {
	server *server

	mu      sync.Mutex
	longest int // response in bytes
}

func (d *distantServer) RoundTrip(req *http.Request) (*http.Response, error) {
	time.Sleep(60 * time.Millisecond)
	w := httptest.NewRecorder()
	d.server.ServeHTTP(w, req)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.longest = max(d.longest, w.Body.Len())
	return w.Result(), nil
}

// The part of each release is the beginning of the core, with any length.
func TestPartResumesWithLargePieces(t *testing.T) {
	const existing = 1<<20 + 7
	content := make([]byte, existing+48<<20) // mostly holes, because the directory is in memory
	for at := 0; at < len(content); at += 100_000 {
		copy(content[at:], strconv.Itoa(at))
	}
	dir := newDir(t)
	if err := dir.root.WriteFile("x.core.part", content[:existing], 0o600); err != nil {
		t.Fatal(err)
	}
	link := &distantServer{server: &server{object: content, etag: `"one"`}}
	object := &Object{Client: &http.Client{Transport: link}, RangeURL: "http://127.0.0.1/dump"}
	o := testOptions()
	synctest.Test(t, func(t *testing.T) {
		if _, err := File(t.Context(), object, dumpOf(content, content, false), dir.root, o); err != nil {
			t.Fatal(err)
		}
	})
	dir.wantOnly("x.core", content)
	if n := o.Meter.Received(); n != 48<<20 || link.longest != 3<<20 {
		t.Errorf("received %d bytes in pieces of up to %d, want 48 MiB and a sixteenth of that", n, link.longest)
	}
}
