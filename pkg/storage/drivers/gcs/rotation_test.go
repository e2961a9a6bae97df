// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gcs

import (
	"errors"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

// docs/install/stores.md therefore says to restart the pods before the old key is revoked.
func TestNewKeyIsUnusedWhileTheOldOneWorks(t *testing.T) {
	var accepted atomic.Value
	accepted.Store("old")
	opts, login := guardedOptions(t, &accepted, 1) // each request needs a new token
	running := open(t, opts)
	login("old")
	required.NoError(t, running.Ping(t.Context()))
	login("wrong")
	for range 2 {
		required.NoError(t, running.Ping(t.Context()))
	}
	if err := open(t, opts).Ping(t.Context()); !errors.Is(err, storage.ErrCredentials) {
		t.Errorf("after a restart, Ping = %v, want that the store refuses the new key", err)
	}
}
