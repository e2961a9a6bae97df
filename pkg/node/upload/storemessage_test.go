// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync/atomic"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// Tenants read the record, and only administrators the log.
func TestMessageOfStoreIsInTheLogButNotInTheRecord(t *testing.T) {
	message := strings.Repeat("#", 1000)
	var denied atomic.Bool
	var objects storagetest.Memory
	r := start(t, func(_ *Options, b *storagetest.Faulty) {
		b.Bucket = putBucket{&objects, func(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
			if denied.CompareAndSwap(false, true) {
				return storage.Object{}, &storage.Error{Op: "put", Key: key, Kind: storage.ErrDenied, Err: errors.New(message)}
			}
			return objects.Put(ctx, key, r, opts)
		}}
	})
	d := newDump("a")
	r.Offer(d)
	eventually(t, "the dump is stored", d.removed)
	r.stop()
	if log := r.log.String(); !strings.Contains(log, message) {
		t.Errorf("the log lacks the whole message of the store:\n%s", log)
	}
	for key, content := range objects.Content() {
		if strings.Contains(content, message[:10]) {
			t.Errorf("the object %s contains the message of the store, want none of it: %q", key, content)
		}
	}
}
