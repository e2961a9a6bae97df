// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage_test

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestObjectReaderReadsAnyRange(t *testing.T) {
	memory := &storagetest.Memory{}
	data := storagetest.Bytes(1 << 20)
	storagetest.Put(t, memory, "key", data)
	obj, err := memory.Stat(t.Context(), "key")
	if err != nil {
		t.Fatal(err)
	}
	cut := &storage.Error{Op: "read", Key: "key", Kind: storage.ErrUnavailable}
	bucket := &storagetest.Faulty{Bucket: memory, Cut: func(string) (int64, error) { return 300_000, cut }}
	r := storage.NewObjectReader(t.Context(), bucket, obj)
	defer r.Close()

	if got, err := io.ReadAll(io.NewSectionReader(r, 0, obj.Size)); err != nil || !bytes.Equal(got, data) {
		t.Errorf("read %d bytes, %v", len(got), err)
	}
	if n := bucket.Count(storagetest.OpOpen); n != 4 {
		t.Errorf("%d requests, want 4 because of broken connections", n)
	}
	for _, read := range []struct{ offset, length, requests int }{
		{500_000, 100, 1}, {500_100, 100, 0}, {510_000, 100, 0}, {400_000, 100, 1}, {1<<20 - 50, 100, 1}, {0, 100, 1},
	} {
		before := bucket.Count(storagetest.OpOpen)
		p := make([]byte, read.length)
		n, err := r.ReadAt(p, int64(read.offset))
		want := data[read.offset:min(read.offset+read.length, len(data))]
		if !bytes.Equal(p[:n], want) || (err == nil) != (n == len(p)) || err != nil && err != io.EOF {
			t.Errorf("%+v: read %d bytes, %v", read, n, err)
		}
		if got := bucket.Count(storagetest.OpOpen) - before; got != read.requests {
			t.Errorf("%+v: %d requests", read, got)
		}
	}

	storagetest.Put(t, memory, "key", data[1:])
	if _, err := r.ReadAt(make([]byte, 10), 700_000); !errors.Is(err, storage.ErrChanged) {
		t.Errorf("read of a replaced object: %v", err)
	}
}
