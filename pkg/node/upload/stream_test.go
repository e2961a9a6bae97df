// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"errors"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

func TestStreamGetsAsLongAsOtherUploadsButNoRetry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := start(t, func(o *Options, b *storagetest.Faulty) {
			o.Codec = storage.CodecNone
			b.Bucket = putBucket{b.Bucket, func(ctx context.Context, _ string, _ io.Reader, _ storage.PutOptions) (storage.Object, error) {
				<-ctx.Done()
				return storage.Object{}, ctx.Err()
			}}
		})
		d := newDump("p")
		began := time.Now()
		err := r.Stream(t.Context(), d)
		if took := time.Since(began); !errors.Is(err, errStalled) || took < stallTimeout {
			t.Errorf("Stream = %v after %v, want a stalled upload after %v", err, took, stallTimeout)
		}
		time.Sleep(time.Hour)
		if d.removed() || d.opens.Load() != 1 || len(r.streams) != 0 {
			t.Errorf("%d attempts, removed: %t, %d streams; want one attempt that leaves nothing", d.opens.Load(), d.removed(), len(r.streams))
		}
	})
}
