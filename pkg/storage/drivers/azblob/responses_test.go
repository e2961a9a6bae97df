// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// responding returns a bucket that sends its requests to the handler.
func responding(t *testing.T, handler http.HandlerFunc) *Bucket {
	t.Helper()
	server := httptest.NewTestServer(t, handler)
	server.Start()
	t.Setenv(keyEnv, "a2V5")
	return open(t, Options{Account: "account", Container: "container", Endpoint: server.URL + "/account",
		Attempts: 1})
}

func TestKindsOfErrors(t *testing.T) {
	for _, c := range []struct {
		status int
		code   string
		want   error
	}{
		{403, "AuthorizationPermissionMismatch", storage.ErrDenied},
		{403, "AuthenticationFailed", storage.ErrCredentials},
		{401, "InvalidAuthenticationInfo", storage.ErrCredentials},
		{404, "ContainerNotFound", storage.ErrNotFound},
		{409, "BlobArchived", storage.ErrArchived},
		{409, "BlobImmutableDueToPolicy", storage.ErrDenied},
		{409, "SnapshotsPresent", storage.ErrDenied},
		{409, "ContainerBeingDeleted", storage.ErrUnavailable},
		{503, "ServerBusy", storage.ErrUnavailable},
		{400, "Crc64Mismatch", storage.ErrCorrupt},
	} {
		b := responding(t, func(w http.ResponseWriter, r *http.Request) {
			_, _ = io.Copy(io.Discard, r.Body)
			w.Header().Set("X-Ms-Request-Id", "id")
			w.Header().Set("X-Ms-Error-Code", c.code)
			w.WriteHeader(c.status)
		})
		for operation, err := range storagetest.Requests(t, b) {
			if c.want == storage.ErrDenied && (operation == "stat" || operation == "open") {
				continue // see httpstore.Bucket.Stat
			}
			if !errors.Is(err, c.want) || !strings.Contains(err.Error(), c.code) || strings.Contains(err.Error(), "\n") {
				t.Errorf("%s after %s: got %v, want %v", operation, c.code, err, c.want)
			}
			if errors.Is(err, storage.ErrCredentials) != (c.want == storage.ErrCredentials) {
				t.Errorf("%s after %s: got %v", operation, c.code, err)
			}
		}
	}
}

func TestWrongClockIsExplained(t *testing.T) {
	b := responding(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Ms-Request-Id", "id")
		w.Header().Set("X-Ms-Error-Code", "AuthenticationFailed")
		w.WriteHeader(http.StatusForbidden)
		_, _ = io.WriteString(w, "\ufeff<?xml version=\"1.0\" encoding=\"utf-8\"?><Error><Code>AuthenticationFailed</Code>"+
			"<AuthenticationErrorDetail>Request date header too old: 'Fri, 31 Jan 2020 12:28:37 GMT'</AuthenticationErrorDetail></Error>")
	})
	err := b.Ping(t.Context())
	if !errors.Is(err, storage.ErrCredentials) || !strings.Contains(err.Error(), "AuthenticationFailed (Request date header too old: 'Fri") {
		t.Errorf("got %v", err)
	}
}

// openFaulty returns a bucket behind a proxy, and the same bucket without it.
func openFaulty(t *testing.T, a *storagetest.Azurite) (faulty, direct *Bucket, proxy *storagetest.Proxy) {
	t.Helper()
	opts := options(t, a)
	proxy = storagetest.StartProxy(t, a.Server)
	direct = open(t, opts)
	opts.Endpoint = proxy.URL + "/" + a.Account
	return open(t, opts), direct, proxy
}

func uploadVerifiesReturnedChecksum(t *testing.T, a *storagetest.Azurite) {
	b, direct, proxy := openFaulty(t, a)
	for name, change := range map[string]func(http.Header){
		"other CRC-64": func(h http.Header) { h.Set("X-Ms-Content-Crc64", "AAAAAAAAAAA=") },
		"other MD5":    func(h http.Header) { h.Del("X-Ms-Content-Crc64"); h.Set("Content-Md5", "AAAAAAAAAAAAAAAAAAAAAA==") },
		"no checksum":  func(h http.Header) { h.Del("X-Ms-Content-Crc64"); h.Del("Content-Md5") },
	} {
		proxy.ChangeResponses(func(resp *http.Response) { change(resp.Header) })
		for _, size := range []int{100, 6 * mib} {
			_, err := b.Put(t.Context(), "ns/key", storagetest.Stream(storagetest.Bytes(size)), storage.PutOptions{})
			if !errors.Is(err, storage.ErrCorrupt) {
				t.Errorf("%s, %d bytes: got %v, want %v", name, size, err, storage.ErrCorrupt)
			}
		}
	}
	for u, err := range direct.Uploads(t.Context()) {
		t.Errorf("an upload is left: %+v, %v", u, err)
	}
}

func uploadSucceedsAfterLostResponse(t *testing.T, a *storagetest.Azurite) {
	b, direct, proxy := openFaulty(t, a)
	var lost atomic.Bool
	proxy.ChangeResponses(func(resp *http.Response) {
		if resp.Request.URL.Query().Get("comp") == "blocklist" && lost.CompareAndSwap(false, true) {
			panic(http.ErrAbortHandler)
		}
	})
	data := storagetest.Bytes(6 * mib)
	put, err := b.Put(t.Context(), "ns/key", storagetest.Stream(data), storage.PutOptions{})
	if err != nil || !lost.Load() {
		t.Fatalf("Put = %v, response lost = %t; want success after a lost response", err, lost.Load())
	}
	if got, err := direct.Stat(t.Context(), "ns/key"); err != nil || got.Size != int64(len(data)) || got.Checksum != put.Checksum {
		t.Errorf("got %+v, %v, want %+v", got, err, put)
	}
}

// With the role in artifacts/azure, gc could not remove them, and each run would fail.
func uploadsNeedThePermissionToWrite(t *testing.T, a *storagetest.Azurite) {
	b, direct, proxy := openFaulty(t, a)
	if _, err := direct.store.container.NewBlockBlobClient("ns/key").StageBlock(t.Context(), "aWQ=", body([]byte("core")), nil); err != nil {
		t.Fatal(err)
	}
	uploads := func() (keys []string) {
		for u, err := range b.Uploads(t.Context()) {
			if err != nil {
				t.Fatal(err)
			}
			keys = append(keys, u.Key)
		}
		return keys
	}
	if got := uploads(); len(got) != 1 || got[0] != "ns/key" {
		t.Errorf("with the permission to write: got the uploads %q, want ns/key", got)
	}
	for obj, err := range direct.List(t.Context(), "", "") {
		t.Errorf("the test of the permission has left an object: %+v, %v", obj, err)
	}
	proxy.FailOn(func(w http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut {
			w.Header().Set("X-Ms-Request-Id", "id")
			w.Header().Set("X-Ms-Error-Code", "AuthorizationPermissionMismatch")
			w.WriteHeader(http.StatusForbidden)
		}
		return r.Method == http.MethodPut
	})
	if got := uploads(); len(got) != 0 {
		t.Errorf("without the permission to write: got the uploads %q, want none", got)
	}
}

func TestServiceSkipsTheBlobsBeforeTheStartOfAList(t *testing.T) {
	starts := make(chan string, 1)
	b := responding(t, func(w http.ResponseWriter, r *http.Request) {
		starts <- r.URL.Query().Get("startFrom")
		w.Header().Set("x-ms-request-id", "1")
		fmt.Fprint(w, "<EnumerationResults><Blobs></Blobs></EnumerationResults>")
	})
	for o, err := range b.List(t.Context(), "ns/", "ns/m") {
		t.Errorf("List returns %+v, %v; want an empty list", o, err)
	}
	if got := <-starts; got != "ns/m" {
		t.Errorf("the request has startFrom=%q, want ns/m", got)
	}
}
