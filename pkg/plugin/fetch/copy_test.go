// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package fetch

import (
	"bytes"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const zstdType = "application/x+zstd"

func TestCopyStartsAgainAfterFailures(t *testing.T) {
	content := randomBytes(1<<20, 31)
	for _, failures := range []int64{0, 1, maxAttempts - 1, maxAttempts} {
		s := newServer(t, content)
		s.etag = ""
		s.cutAfter = func(request, n int64) int64 {
			if request <= failures {
				return n / 2
			}
			return n
		}
		got, o, err := copyOf(t, s, 2<<20)
		if failures == maxAttempts {
			wantError(t, err, ErrIncomplete, "attempts failed")
			continue
		}
		if err != nil || !bytes.Equal(got, content) || o.Meter.Total() != o.Meter.Received() {
			t.Errorf("%d failures: %v, %d bytes, received %d of %d", failures, err, len(got), o.Meter.Received(), o.Meter.Total())
		}
	}
}

func copyOf(t *testing.T, s *server, maxTotal int64) ([]byte, Options, error) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "file")
	o := testOptions()
	file, err := os.Create(path)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if err := Copy(t.Context(), s.Object(), zstdType, file, maxTotal, o); err != nil {
		return nil, o, err
	}
	got, err := os.ReadFile(path)
	return got, o, err
}

func TestCopyLimitsTheTotalSize(t *testing.T) {
	s := newServer(t, randomBytes(1<<20, 32))
	if _, _, err := copyOf(t, s, 1<<20-1); err == nil || s.requests.Load() != 1 {
		t.Errorf("%v after %d requests", err, s.requests.Load())
	}
}

// serveCompressed returns a server that sends an object as zstdType with parameters, if the client
// accepts that.
func serveCompressed(t *testing.T, object []byte, size any, sha256 string) *server {
	s := newServer(t, object)
	s.respond = func(_ int64, w http.ResponseWriter, r *http.Request) bool {
		if strings.HasPrefix(r.Header.Get("Accept"), zstdType) {
			w.Header().Set("Content-Type", fmt.Sprintf("%s; size=%v; sha256=%s", zstdType, size, sha256))
		}
		return false
	}
	return s
}

func TestCopyDecompressesAlsoAfterABrokenConnection(t *testing.T) {
	content := coreLike(newRand(1), 2<<20)
	object := compress(t, content, 64<<10)
	s := serveCompressed(t, object, len(content), dumpOf(content, nil, true).SHA256)
	s.cutAfter = func(request, size int64) int64 { return size / (1 + request%2) }
	got, o, err := copyOf(t, s, 4<<20)
	if err != nil || !bytes.Equal(got, content) || s.requests.Load() != 2 || o.Meter.Total() != o.Meter.Received() {
		t.Errorf("Copy returns %v after %d requests, and writes %d bytes; received %d of %d",
			err, s.requests.Load(), len(got), o.Meter.Received(), o.Meter.Total())
	}
}

func TestCopyVerifiesACompressedFile(t *testing.T) {
	content := make([]byte, 1<<20)
	object := compress(t, content, 64<<10)
	sum := dumpOf(content, nil, true).SHA256
	for _, c := range []struct {
		name   string
		object []byte
		size   any
		want   string
	}{
		{"another file", compress(t, randomBytes(1<<20, 1), 64<<10), 1 << 20, "damaged"},
		{"a shorter file", compress(t, content[:64<<10], 64<<10), 1 << 20, "damaged"},
		{"a half", object[:len(object)/4], 1 << 20, "damaged"},
		{"not zstd", content, 1 << 20, "damaged"},
		{"more than announced", object, 1000, "damaged"},
		{"more than allowed", object, 1<<20 + 1, "would have more than"},
		{"a negative size", object, -1, "size"},
		{"a huge size", object, math.MaxInt64, "size"},
	} {
		s := serveCompressed(t, c.object, c.size, sum)
		_, _, err := copyOf(t, s, 1<<20)
		if err == nil || !strings.Contains(err.Error(), c.want) || s.requests.Load() != 1 {
			t.Errorf("%s: Copy returns %v after %d requests, want %q after one", c.name, err, s.requests.Load(), c.want)
		}
	}
}
