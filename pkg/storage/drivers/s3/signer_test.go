// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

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
