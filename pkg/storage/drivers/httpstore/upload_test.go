// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package httpstore

import (
	"bytes"
	"context"
	"errors"
	"runtime"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"example.io/coredump/pkg/storage"
)

func TestPartsRespectLimitsOfUploadAndMemory(t *testing.T) {
	const mib, gib, tib = 1 << 20, 1 << 30, 1 << 40
	u := &Uploader{PartSize: 8 * mib, MaxPartSize: 5 * gib, MaxParts: 10_000, Concurrency: 2}
	for _, maxSize := range []int64{0, 1, 100 * mib, 78 * gib, 79 * gib, 100 * gib, 150 * gib, 500 * gib, 5 * tib,
		48 * tib} {
		size, concurrency := u.parts(maxSize)
		if size < u.PartSize || size*int64(u.MaxParts) < maxSize || concurrency < 1 || concurrency > u.Concurrency {
			t.Errorf("for %d bytes: %d parts of %d", maxSize, concurrency, size)
		}
		if memory, limit := int64(concurrency+1)*size,
			max(int64(u.Concurrency+1)*u.PartSize, 2*size); memory > limit {
			t.Errorf("for %d bytes: %d parts of %d take %d bytes, the limit is %d", maxSize, concurrency, size,
				memory, limit)
		}
		if maxSize <= 78*gib && (size != u.PartSize || concurrency != u.Concurrency) {
			t.Errorf("for %d bytes: %d parts of %d, want those configured", maxSize, concurrency, size)
		}
	}
	if _, err := u.Start(t.Context(), failingReader{}, storage.PutOptions{MaxSize: 1<<63 - 1}); !errors.Is(err, storage.ErrInvalid) {
		t.Errorf("got %v, want %v", err, storage.ErrInvalid)
	}
}

type failingReader struct{}

func (failingReader) Read([]byte) (int, error) { panic("must not be read") }

func TestConcurrencyLimitsPartsAndMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size, concurrency = 1 << 20, 2
		u := &Uploader{PartSize: size, MaxPartSize: size, MaxParts: 10, Concurrency: concurrency}
		data := bytes.NewReader(make([]byte, 8*size))
		up, err := u.Start(t.Context(), data, storage.PutOptions{})
		if err != nil {
			t.Fatal(err)
		}
		var sending atomic.Int64
		hold := make(chan struct{})
		go func() {
			synctest.Wait() // the maximum number of parts is being sent now
			if read := data.Size() - int64(data.Len()); sending.Load() != concurrency || read > (concurrency+1)*size {
				t.Errorf("%d parts are being sent, and %d bytes have been read", sending.Load(), read)
			}
			close(hold)
		}()
		err = up.Send(t.Context(), func([]byte) func(context.Context) error {
			return func(context.Context) error {
				sending.Add(1)
				<-hold
				return nil
			}
		})
		if err != nil || sending.Load() != 8 {
			t.Errorf("sent %d parts, %v", sending.Load(), err)
		}
	})
}

func TestUploadReusesItsBuffers(t *testing.T) {
	const size, parts, concurrency = 1 << 20, 20, 2
	u := &Uploader{PartSize: size, MaxPartSize: size, MaxParts: parts, Concurrency: concurrency}
	up, err := u.Start(t.Context(), bytes.NewReader(make([]byte, parts*size)), storage.PutOptions{})
	if err != nil {
		t.Fatal(err)
	}
	buffers := map[*byte]bool{}
	err = up.Send(t.Context(), func(data []byte) func(context.Context) error {
		buffers[&data[0]] = true
		runtime.GC() // two collections would empty a sync.Pool
		runtime.GC()
		return func(context.Context) error { return nil }
	})
	if err != nil || len(buffers) > concurrency+1 {
		t.Errorf("%d parts used %d buffers (error: %v), want at most %d", parts, len(buffers), err, concurrency+1)
	}
}
