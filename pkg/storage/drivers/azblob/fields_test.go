// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package azblob

import (
	"errors"
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/sas"

	"example.io/coredump/pkg/storage"
)

// storagetest.RunFaults removes the fields of the other responses.

func TestAbortWithoutETagDeletesNothing(t *testing.T) {
	b := responding(t, func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			t.Error("AbortUpload deletes the blob, want no deletion without its ETag")
		}
		w.Header().Set("X-Ms-Request-Id", "id")
		w.WriteHeader(http.StatusCreated)
	})
	if err := b.AbortUpload(t.Context(), storage.Upload{Key: "ns/key"}); !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("AbortUpload = %v, want %v", err, storage.ErrUnavailable)
	}
}

func TestIncompleteDelegationKeyIsAnError(t *testing.T) {
	b := responding(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("X-Ms-Request-Id", "id")
		_, _ = io.WriteString(w, "<UserDelegationKey></UserDelegationKey>")
	})
	values := sas.BlobSignatureValues{Permissions: "r", ExpiryTime: time.Now().Add(time.Hour), BlobName: "ns/key"}
	if url, err := b.store.delegate(t.Context(), values); !errors.Is(err, storage.ErrUnavailable) {
		t.Errorf("delegate = %q, %v; want %v", url, err, storage.ErrUnavailable)
	}
}
