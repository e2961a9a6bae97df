// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// The message of a store can name accounts, roles and keys. The drivers keep it short only for
// ErrCorrupt, because the API prints that error.
func TestResponsesDoNotContainTheMessageOfTheStore(t *testing.T) {
	t.Parallel()
	const message = "arn:aws:sts::111122223333:assumed-role"
	for _, kind := range []error{nil, storage.ErrDenied, storage.ErrCredentials, storage.ErrNotFound, storage.ErrChanged,
		storage.ErrArchived, storage.ErrUnavailable, storage.ErrRefused, storage.ErrInvalid} {
		f := start(t)
		k := f.put("shop", "web-0", "app", 1, []byte("core"))
		f.put("shop", "web-0", "app", 2, []byte("second"))
		// If only one core fails, the archive of the pod has a text in its place.
		for _, failing := range []string{k.Body(storage.CodecZstd), ""} {
			f.store.Before = func(op storagetest.Op, key string) error {
				if !strings.HasPrefix(key, failing) {
					return nil
				}
				return &storage.Error{Op: string(op), Key: key, Kind: kind, Err: errors.New(message)}
			}
			for _, path := range []string{"coredumps/" + k.Name() + "/dump", "coredumpendpoints/web-0/dump?format=tar",
				"coredumps", "coredumps/" + k.Name(), "podcrashes", "crashgroups"} {
				code, header, body := f.try("admin", "GET", api+"/namespaces/shop/"+path)
				if text := fmt.Sprint(header, string(body)); strings.Contains(text, message) {
					t.Errorf("after an error of the kind %v, GET %s returns %d with the message of the store, want none: %q",
						kind, path, code, text)
				}
			}
		}
	}
}
