// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package s3

import (
	"errors"
	"io"
	"net/http"
	"slices"
	"testing"

	"example.io/coredump/pkg/storage"
)

// storagetest.RunFaults removes the fields of the other responses.

func TestFailedDeletionWithoutKeyAppliesToAllKeys(t *testing.T) {
	b := answering(t, func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, "<DeleteResult><Error><Code>AccessDenied</Code></Error></DeleteResult>")
	})
	keys := []string{"ns/a", "ns/b"}
	if failed, err := b.Delete(t.Context(), keys...); err == nil || !slices.Equal(failed, keys) {
		t.Errorf("Delete = %q, %v; want an error for %q", failed, err, keys)
	}
}

func TestListedUploadNeedsKeyAndID(t *testing.T) {
	for _, fields := range []string{"<Key>ns/a</Key>", "<UploadId>1</UploadId>"} {
		b := answering(t, func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "<ListMultipartUploadsResult><Upload>"+fields+"</Upload></ListMultipartUploadsResult>")
		})
		var last error
		for _, err := range b.Uploads(t.Context()) {
			last = err
		}
		if !errors.Is(last, storage.ErrUnavailable) {
			t.Errorf("Uploads with only %s ends with %v, want %v", fields, last, storage.ErrUnavailable)
		}
	}
}
