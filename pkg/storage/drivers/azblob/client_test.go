// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// deployedVersion is the newest service version that all accounts know.
const deployedVersion = "2026-06-06"

func TestEachRequestNamesOnlyTheDeployedVersion(t *testing.T) {
	var requests atomic.Int64
	b := responding(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		requests.Add(1)
		if got := r.Header.Values("X-Ms-Version"); !slices.Equal(got, []string{deployedVersion}) {
			t.Errorf("%s %s names the versions %q, want only %s", r.Method, r.URL, got, deployedVersion)
		}
		w.Header().Set("X-Ms-Request-Id", "id")
		w.WriteHeader(http.StatusNotFound)
	})
	if operations := storagetest.Requests(t, b); requests.Load() < int64(len(operations)) {
		t.Errorf("%d operations send %d requests, want at least one each", len(operations), requests.Load())
	}
	checkVersionOfURL(t, b)
}

// checkVersionOfURL checks the service version in a presigned URL.
func checkVersionOfURL(t *testing.T, b *Bucket) {
	t.Helper()
	presigned, err := b.Presign(t.Context(), "ns/key", time.Minute)
	required.NoError(t, err)
	u, err := url.Parse(presigned)
	required.NoError(t, err)
	if got := u.Query().Get("sv"); got != deployedVersion {
		t.Errorf("Presign returns a URL with the version %q, want %s", got, deployedVersion)
	}
}
