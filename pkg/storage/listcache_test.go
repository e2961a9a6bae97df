// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestListCachesRecords(t *testing.T) {
	b := newBucket(t)
	keys, names := storeDumps(t, b)
	d := storage.NewDumps(b)
	d.LimitCache(1 << 20)
	for range 3 {
		if got := list(t, d, storage.Scope{}, ""); !slices.Equal(got, names) {
			t.Fatalf("got %q", got)
		}
	}
	before := b.Count(storagetest.OpOpen)
	rec := mustGet(t, d, keys[0])
	rec.Spec.NodeName = "changed"
	if mustGet(t, d, keys[0]).Spec.NodeName != "" {
		t.Error("a change by a caller is visible to others")
	}
	if n := b.Count(storagetest.OpOpen) - before; n != 0 || before != 2*len(names) { // once at creation
		t.Errorf("%d and %d records were read, want %d and 0", before, n, 2*len(names))
	}
	// A dump that was deleted and created again is another one.
	if _, err := b.Delete(t.Context(), keys[0].Record()); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Get(t.Context(), keys[0]); !errors.Is(err, storage.ErrNotFound) {
		t.Errorf("deleted: got %v, want %v", err, storage.ErrNotFound)
	}
	again := record(keys[0], []byte("another"))
	data, err := storage.EncodeRecord(keys[0], again)
	if err != nil {
		t.Fatal(err)
	}
	storagetest.Put(t, b, keys[0].Record(), data)
	if got := mustGet(t, d, keys[0]); got.Status.SHA256 != again.Status.SHA256 {
		t.Error("got the old record")
	}
}

func TestConcurrentListsReadEachRecordOnce(t *testing.T) {
	b, keys := storeManyDumps(t)
	d := storage.NewDumps(b)
	d.LimitCache(1 << 20)
	before := b.Count(storagetest.OpOpen)
	var together sync.WaitGroup
	for range 8 {
		together.Go(func() {
			n := 0
			for l, err := range d.List(t.Context(), storage.Scope{}, "") {
				if err != nil || l.Record == nil {
					t.Errorf("got %+v, %v", l, err)
				}
				n++
			}
			if n != len(keys) {
				t.Errorf("%d dumps, want %d", n, len(keys))
			}
		})
	}
	together.Wait()
	if n := b.Count(storagetest.OpOpen) - before; n != len(keys) {
		t.Errorf("%d records were read, want %d", n, len(keys))
	}
}

func TestCanceledCallerDoesNotWaitForTheReadOfAnother(t *testing.T) {
	b, _ := storeManyDumps(t)
	d := storage.NewDumps(b)
	var listed storage.Object
	for l, err := range d.Records(t.Context(), storage.Scope{}, "") {
		if err != nil {
			t.Fatal(err)
		}
		listed = l
		break
	}
	reading := make(chan struct{})
	hold := make(chan struct{})
	b.Before = func(op storagetest.Op, _ string) error {
		if op == storagetest.OpOpen {
			close(reading)
			<-hold
		}
		return nil
	}
	ended := make(chan error)
	go func() { _, err := d.Read(t.Context(), listed); ended <- err }()
	<-reading
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := d.Read(ctx, listed); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v, want %v", err, context.Canceled)
	}
	close(hold)
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
