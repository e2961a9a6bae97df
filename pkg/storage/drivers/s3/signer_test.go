// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"bytes"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// Two real servers know the same key ID with different secrets. They take turns behind one address.
func TestNewSecretForTheSameKeyID(t *testing.T) {
	var servers [2]*storagetest.S3
	for i, secret := range []string{"one-secret", "another-secret"} {
		servers[i] = storagetest.StartS3With(t, storagetest.S3Options{SecretKey: secret})
		servers[i].URL("bucket")
	}
	var current atomic.Pointer[url.URL]
	proxy := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		httputil.NewSingleHostReverseProxy(current.Load()).ServeHTTP(w, r)
	}))
	proxy.Start()
	dir := t.TempDir()
	use := func(s *storagetest.S3) {
		writeFile(t, filepath.Join(dir, "AWS_ACCESS_KEY_ID"), s.AccessKey)
		writeFile(t, filepath.Join(dir, "AWS_SECRET_ACCESS_KEY"), s.SecretKey)
		target, err := url.Parse(s.Endpoint)
		required.NoError(t, err)
		current.Store(target)
	}
	servers[0].SetenvOf(t, "", "")
	t.Setenv(CredentialsDirEnv, dir)
	use(servers[0])
	// The signature must escape the prefix only once.
	b := open(t, Options{Bucket: "bucket", Prefix: "a b+c=d", Endpoint: proxy.URL, PathStyle: true, Transfer: storagetest.Transfer()})

	ctx := t.Context()
	for _, c := range []struct {
		name    string
		request func() error
	}{
		{"Put", func() error { return second(b.Put(ctx, "ns/key", strings.NewReader("core"), storage.PutOptions{})) }},
		{"Stat", func() error { return second(b.Stat(ctx, "ns/key")) }},
		{"ReadObject", func() error { return second(storage.ReadObject(ctx, b, "ns/key", "", 10)) }},
		{"Ping", func() error { return b.Ping(ctx) }},
		{"Delete", func() error { return second(b.Delete(ctx, "ns/key")) }},
	} {
		for _, s := range servers {
			use(s)
			if err := c.request(); err != nil {
				t.Errorf("%s with the secret %q returns %v, want no error", c.name, s.SecretKey, err)
			}
		}
	}
}

func TestHeadersThatTheAWSCLIDoesNotSignAreOnlySent(t *testing.T) {
	s, _ := imitate(t, quirks{})
	signedHeaders := regexp.MustCompile(`SignedHeaders=([^,]+)`)
	b := answering(t, func(w http.ResponseWriter, r *http.Request) {
		signed := strings.Split(signedHeaders.FindStringSubmatch(r.Header.Get("Authorization"))[1], ";")
		for _, name := range []string{"accept-encoding", "amz-sdk-invocation-id", "amz-sdk-request", "content-length"} {
			if sent := r.Header.Get(name); sent == "" || slices.Contains(signed, name) {
				t.Errorf("%s sends %s: %q and signs %q, want that it is only sent", operation(r), name, sent, signed)
			}
		}
		if got := r.Header.Get("Accept-Encoding"); got != "identity" {
			t.Errorf("%s accepts the encoding %q, want identity", operation(r), got)
		}
		if r.Header.Get(crcHeader) != "" && !slices.Contains(signed, strings.ToLower(crcHeader)) {
			t.Errorf("%s signs %q, want also its checksum", operation(r), signed)
		}
		s.ServeHTTP(w, r)
	})
	for _, size := range []int{100, 6 * mib} {
		wantStored(t, s, b, storagetest.Bytes(size), "crc64nvme")
	}
}

func TestPresignedURLSignsOnlyItsHost(t *testing.T) {
	_, b := imitate(t, quirks{})
	presigned, err := b.Presign(t.Context(), "key", time.Minute)
	required.NoError(t, err)
	u, err := url.Parse(presigned)
	required.NoError(t, err)
	if got := u.Query().Get("X-Amz-SignedHeaders"); got != "host" {
		t.Errorf("Presign signs the headers %q, want host", got)
	}
}

// The store behind the proxy is real, and verifies each signature.
func TestProxyCanChangeHeadersThatAreNotSigned(t *testing.T) {
	f := openFaulty(t, nil)
	f.FailOn(func(_ http.ResponseWriter, r *http.Request) bool {
		r.Header.Set("Accept-Encoding", "gzip, br")
		r.Header.Del("Amz-Sdk-Invocation-Id")
		r.Header.Del("Amz-Sdk-Request")
		return false
	})
	ctx := t.Context()
	required.NoError(t, f.Ping(ctx))
	for _, size := range []int{100, 6 * mib} {
		data := storagetest.Bytes(size)
		required.NoError(t, second(f.Put(ctx, "ns/key", bytes.NewReader(data), storage.PutOptions{})))
		required.NoError(t, second(f.Stat(ctx, "ns/key")))
		if !bytes.Equal(storagetest.Read(t, f.Bucket, "ns/key"), data) {
			t.Errorf("the store returns other data than the %d bytes that were sent", size)
		}
		required.NoError(t, second(f.Delete(ctx, "ns/key")))
	}
}
