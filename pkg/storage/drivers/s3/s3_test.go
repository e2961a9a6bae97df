// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestMain(m *testing.M) {
	storagetest.UseS3Root()
	os.Exit(m.Run())
}

var buckets atomic.Int64

// options creates a bucket and returns its options.
func options(t *testing.T, s *storagetest.S3) Options {
	t.Helper()
	name := fmt.Sprintf("bucket-%d", buckets.Add(1))
	if err := os.Mkdir(filepath.Join(s.Dir, name), 0o700); err != nil {
		t.Fatal(err)
	}
	opts := Options{Bucket: name, Endpoint: s.Endpoint, PathStyle: true, Transfer: storagetest.Transfer()}
	opts.CAFile = s.CAFile
	return opts
}

func open(t *testing.T, opts Options) *Bucket {
	t.Helper()
	b, err := Open(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func TestBucket(t *testing.T) {
	t.Parallel()
	s := storagetest.StartS3With(t, storagetest.S3Options{TLS: true})
	storagetest.Run(t, func(t *testing.T) storage.Bucket {
		opts := options(t, s)
		opts.Prefix = "some/prefix"
		for _, other := range []string{"", "some", "some/prefix-2", "some/prefi"} { // must be invisible to the suite
			dir := filepath.Join(s.Dir, opts.Bucket, other, "ns")
			if err := errors.Join(os.MkdirAll(dir, 0o700), os.WriteFile(filepath.Join(dir, "foreign"), nil, 0o600)); err != nil {
				t.Fatal(err)
			}
		}
		return open(t, opts)
	})
}

func TestBucketInMinIO(t *testing.T) {
	t.Parallel()
	s := storagetest.StartMinIO(t)
	proxy := storagetest.StartProxy(t, s.Server)
	proxy.ChangeResponses(func(r *http.Response) { r.Header.Set("Server", "nginx") }) // as nginx and Envoy do
	storagetest.Run(t, func(t *testing.T) storage.Bucket {
		opts := options(t, s.S3)
		opts.Endpoint = proxy.URL
		return minIO{open(t, opts)}
	})
}

// minIO lets the tests retry a write that MinIO denies. It rarely does so while other requests
// remove the directories of the key.
type minIO struct{ *Bucket }

func (b minIO) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
	o, err := b.Bucket.Put(ctx, key, r, opts)
	if errors.Is(err, storage.ErrDenied) {
		err = errors.Join(err, storage.ErrUnavailable)
	}
	return o, err
}

func TestProxyResponses(t *testing.T) {
	storagetest.RunProxyResponses(t, func(t *testing.T, h http.HandlerFunc) storage.Bucket { return answering(t, h) })
}

func TestPresign(t *testing.T) {
	s := storagetest.StartS3(t)
	opts := options(t, s)
	opts.Prefix = "some/prefix"
	storagetest.RunPresign(t, open(t, opts), http.DefaultClient.Do)
}

func TestFaults(t *testing.T) {
	t.Parallel()
	s := storagetest.StartS3(t)
	storagetest.RunFaults(t, s.Server, func(t *testing.T) func(string, time.Duration) storage.Bucket {
		opts := options(t, s)
		opts.Attempts = 2
		return func(endpoint string, timeout time.Duration) storage.Bucket {
			opts.Timeout = timeout
			opts.Endpoint = endpoint
			return open(t, opts)
		}
	})
}

func TestEveryChecksum(t *testing.T) {
	s := storagetest.StartS3(t)
	for _, name := range Checksums() {
		t.Run(name, func(t *testing.T) {
			opts := options(t, s)
			opts.Checksum = name
			b := open(t, opts)
			for _, size := range []int{0, 100, 6 * mib} {
				key := fmt.Sprintf("ns/%d", size)
				data := storagetest.Bytes(size)
				obj, err := b.Put(t.Context(), key, storagetest.Stream(data), storage.PutOptions{})
				if err != nil {
					t.Fatal(err)
				}
				if !strings.HasPrefix(obj.Checksum, name+":") {
					t.Errorf("%d bytes: the store confirmed %q", size, obj.Checksum)
				}
				if got := storagetest.Read(t, b, key); !bytes.Equal(got, data) {
					t.Errorf("%d bytes: %d were read, or others", size, len(got))
				}
				stat, err := b.Stat(t.Context(), key)
				if err != nil || name != "md5" && stat.Checksum != obj.Checksum {
					t.Errorf("%d bytes: stat says %q, %v, put said %q", size, stat.Checksum, err, obj.Checksum)
				}
				if failed, err := b.Delete(t.Context(), key); err != nil {
					t.Errorf("Delete failed for %v: %v", failed, err)
				}
			}
		})
	}
}

// capture is a store that confirms everything and records the requests.
func capture(t *testing.T) (endpoint string, requests func() []*http.Request) {
	var mu sync.Mutex
	var seen []*http.Request
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		mu.Lock()
		seen = append(seen, r)
		mu.Unlock()
		w.Header().Set("ETag", `"x"`)
		w.Header().Set("X-Amz-Checksum-Crc64nvme", r.Header.Get("X-Amz-Checksum-Crc64nvme"))
		w.Header().Set("Content-Type", "application/xml")
		switch operation(r) {
		case http.MethodHead:
			w.WriteHeader(http.StatusNotFound)
		case "create":
			_, _ = io.WriteString(w,
				`<InitiateMultipartUploadResult><UploadId>id</UploadId></InitiateMultipartUploadResult>`)
		case "complete":
			fmt.Fprintf(w,
				`<CompleteMultipartUploadResult><ETag>"x"</ETag><ChecksumCRC64NVME>%s</ChecksumCRC64NVME></CompleteMultipartUploadResult>`, r.Header.Get("X-Amz-Checksum-Crc64nvme"))
		}
	}))
	server.Start()
	return server.URL, func() []*http.Request { mu.Lock(); defer mu.Unlock(); return seen }
}

// Ceph 18 ignores the condition of an upload in parts, and a history can be larger than a part.
func TestConditionalUploadOfKnownSizeIsOneRequest(t *testing.T) {
	endpoint, requests := capture(t)
	b := open(t, Options{Bucket: "bucket", Endpoint: endpoint, PathStyle: true, Transfer: storagetest.Transfer()})
	opts := storage.PutOptions{IfAbsent: true, MaxSize: 11 * mib}
	if _, err := b.Put(t.Context(), "ns/large", storagetest.Stream(storagetest.Bytes(11*mib)), opts); err != nil {
		t.Fatal(err)
	}
	got := slices.DeleteFunc(requests(), func(r *http.Request) bool { return r.Method == http.MethodHead })
	if len(got) != 1 || got[0].Header.Get("If-None-Match") != "*" {
		t.Errorf("Put sends %d writes, want one with If-None-Match", len(got))
	}
}

// Ceph 20 appends the number of parts after an upload with a single part.
func TestChecksumOfAllBytesHasNoNumberOfParts(t *testing.T) {
	for header, want := range map[string]string{"Crc64nvme": "crc64nvme:AAAA", "Crc32c": "crc32c:AAAA-1"} {
		b := answering(t, func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("ETag", `"x-1"`)
			w.Header().Set("Content-Length", "1")
			w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
			w.Header().Set("X-Amz-Checksum-"+header, "AAAA-1")
		})
		if got, err := b.Stat(t.Context(), "ns/key"); err != nil || got.Checksum != want {
			t.Errorf("Stat returns the checksum %q, %v; want %q", got.Checksum, err, want)
		}
	}
}

func TestRequestsContainOptions(t *testing.T) {
	(&storagetest.S3{}).SetenvOf(t, "access", "secret")
	endpoint, requests := capture(t)
	b := open(t, Options{Bucket: "bucket", Prefix: "pre", Endpoint: endpoint, PathStyle: true,
		PartSize: MinPartSize, SSE: "aws:kms", KMSKeyID: "the-key", StorageClass: "STANDARD_IA"})
	storagetest.Put(t, b, "ns/small", []byte("x"))
	if _, err := b.Put(t.Context(), "ns/large", storagetest.Stream(storagetest.Bytes(11*mib)),
		storage.PutOptions{IfAbsent: true, ContentType: "application/x-core"}); err != nil {
		t.Fatal(err)
	}
	operations := map[string]int{}
	for _, r := range requests() {
		op := operation(r)
		h := r.Header
		operations[op]++
		if !strings.HasPrefix(r.URL.Path, "/bucket/pre/ns/") {
			t.Errorf("%s goes to %s", op, r.URL.Path)
		}
		want := map[string]string{}
		switch op {
		case "put", "create":
			want = map[string]string{"X-Amz-Server-Side-Encryption": "aws:kms",
				"X-Amz-Server-Side-Encryption-Aws-Kms-Key-Id": "the-key", "X-Amz-Storage-Class": "STANDARD_IA"}
		case http.MethodHead:
			continue
		case "complete":
			want = map[string]string{"X-Amz-Mp-Object-Size": fmt.Sprint(11 * mib),
				"X-Amz-Checksum-Type": "FULL_OBJECT", "If-None-Match": "*"}
		}
		if op == "create" {
			want["X-Amz-Checksum-Algorithm"] = "CRC64NVME"
			want["X-Amz-Checksum-Type"] = "FULL_OBJECT"
			want["Content-Type"] = "application/x-core"
		} else if h.Get("X-Amz-Checksum-Crc64nvme") == "" {
			t.Errorf("%s has no checksum", op)
		}
		for name, value := range want {
			if h.Get(name) != value {
				t.Errorf("%s has %s: %q, want %q", op, name, h.Get(name), value)
			}
		}
	}
	// Write-only credentials must be sufficient for Put, so it must not depend on reads or lists.
	// The store may deny the HEAD of IfAbsent.
	if want := map[string]int{"HEAD": 1, "put": 1, "create": 1, "part": 3, "complete": 1}; !maps.Equal(operations, want) {
		t.Errorf("got the requests %v, want %v", operations, want)
	}
}

func TestUnknownCertificateAuthorityIsRejected(t *testing.T) {
	s := storagetest.StartS3With(t, storagetest.S3Options{TLS: true})
	opts := options(t, s)
	opts.CAFile = ""
	opts.Attempts = 1
	if err := open(t, opts).Ping(t.Context()); !errors.Is(err, storage.ErrUnavailable) ||
		!strings.Contains(err.Error(), "certificate") {
		t.Errorf("got %v", err)
	}
}

func TestWriteOnlyAccountUploadsInPartsIfAbsent(t *testing.T) {
	s, _ := imitate(t, quirks{})
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodHead || r.Method == http.MethodGet {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		s.ServeHTTP(w, r)
	})
	data := strings.Repeat("x", 17*mib)
	_, err := b.Put(t.Context(), "key", strings.NewReader(data), storage.PutOptions{IfAbsent: true})
	if got := s.objects.Content()["key"]; err != nil || got != data {
		t.Errorf("Put returns %v and stores %d bytes, want the %d bytes of the data", err, len(got), len(data))
	}
}
