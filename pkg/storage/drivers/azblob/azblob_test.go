// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

const mib = 1 << 20

var containers atomic.Int64

// options creates a container and returns its options.
func options(t *testing.T, a *storagetest.Azurite) Options {
	t.Helper()
	t.Setenv(keyEnv, a.Key)
	opts := Options{Account: a.Account, Container: fmt.Sprintf("container-%d", containers.Add(1)), Endpoint: a.URL(),
		Transfer: storagetest.Transfer()}
	opts.CAFile = a.CAFile
	if _, err := open(t, opts).store.container.Create(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	return opts
}

func open(t *testing.T, opts Options) *Bucket {
	t.Helper()
	b, err := Open(opts)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The tests share the emulator, because its start takes longer than most of them.
func TestWithAzurite(t *testing.T) {
	a := storagetest.StartAzurite(t)
	for name, test := range map[string]func(*testing.T, *storagetest.Azurite){
		"Bucket":                          bucket,
		"Faults":                          faults,
		"ListNamesARewrittenBlobOnce":     listNamesARewrittenBlobOnce,
		"Presign":                         presign,
		"ManagedIdentityIsUsedWithoutKey": managedIdentityIsUsedWithoutKey,
		"UploadVerifiesReturnedChecksum":  uploadVerifiesReturnedChecksum,
		"UploadsNeedThePermissionToWrite": uploadsNeedThePermissionToWrite,
		"UploadSucceedsAfterLostResponse": uploadSucceedsAfterLostResponse,
	} {
		t.Run(name, func(t *testing.T) { test(t, a) })
	}
}

func bucket(t *testing.T, a *storagetest.Azurite) {
	storagetest.Run(t, func(t *testing.T) storage.Bucket { return open(t, options(t, a)) })
}

func listNamesARewrittenBlobOnce(t *testing.T, a *storagetest.Azurite) {
	opts := options(t, a)
	opts.PageSize = new(int32(1))
	b := open(t, opts)
	want := []string{"ns/a", "ns/b"}
	for _, key := range want {
		storagetest.Put(t, b, key, []byte("old"))
	}
	var got []string
	for o, err := range b.List(t.Context(), "ns/", "") {
		required.NoError(t, err)
		got = append(got, o.Key)
		_, err = b.Delete(t.Context(), o.Key)
		required.NoError(t, err)
		storagetest.Put(t, b, o.Key, []byte("new"))
	}
	if !slices.Equal(got, want) {
		t.Errorf("List returns %q, want %q", got, want)
	}
}

func TestProxyResponses(t *testing.T) {
	storagetest.RunProxyResponses(t, func(t *testing.T, h http.HandlerFunc) storage.Bucket { return responding(t, h) })
}

func faults(t *testing.T, a *storagetest.Azurite) {
	storagetest.RunFaults(t, a.Server, func(t *testing.T) func(string, time.Duration) storage.Bucket {
		opts := options(t, a)
		opts.Attempts = 2
		return func(endpoint string, timeout time.Duration) storage.Bucket {
			opts.Timeout = timeout
			opts.Endpoint = endpoint + "/" + a.Account
			return open(t, opts)
		}
	})
}
