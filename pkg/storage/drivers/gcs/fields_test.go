// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcs

import (
	"errors"
	"net/http"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestResponseWithoutObjectIsAnError(t *testing.T) {
	for _, body := range []string{"null", "{}", `{"kind": "storage#objects", "items": [null]}`} {
		errs := storagetest.Requests(t, answering(t, func(w http.ResponseWriter, _ *http.Request) { answer(w, 200, body) }))
		for _, operation := range []string{"put", "stat", "list"} {
			if err := errs[operation]; !errors.Is(err, storage.ErrUnavailable) {
				t.Errorf("%s with the response %s: got %v, want %v", operation, body, err, storage.ErrUnavailable)
			}
		}
	}
}
