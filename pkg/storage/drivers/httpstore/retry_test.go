// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package httpstore

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/storage"
)

func TestUploadInPartsSurvivesOutage(t *testing.T) {
	const mib = 1 << 20
	for outage, survives := range map[time.Duration]bool{0: true, 30 * time.Second: true, time.Hour: false} {
		synctest.Test(t, func(t *testing.T) {
			var transfer Transfer
			transfer.SetDefaults()
			u := &Uploader{PartSize: mib, MaxPartSize: mib, MaxParts: 10, Concurrency: 2, FirstPause: transfer.FirstPause, RetryTimeout: transfer.RetryTimeout(),
				Temporary: func(err error) bool { return errors.Is(err, storage.ErrUnavailable) }}
			up, err := u.Start(t.Context(), bytes.NewReader(make([]byte, 3*mib+1)), storage.PutOptions{})
			if err != nil {
				t.Fatal(err)
			}
			start := time.Now()
			sent := make([]int, 4)
			n := 0
			err = up.Send(t.Context(), func([]byte) func(context.Context) error {
				part := n
				n++
				return func(context.Context) error {
					if part > 0 && time.Since(start) < outage {
						return storage.ErrUnavailable
					}
					sent[part]++
					return nil
				}
			})
			if (err == nil) != survives || sent[0] != 1 || survives && sent[3] != 1 {
				t.Errorf("after an outage of %v: got %v, accepted parts %v", outage, err, sent)
			}
		})
	}
}

func TestUploadIsNotRepeatedAfterPermanentError(t *testing.T) {
	u := &Uploader{RetryTimeout: time.Hour, Temporary: func(err error) bool { return err == storage.ErrUnavailable }}
	calls := 0
	err := (&Upload{uploader: u}).Repeat(t.Context(), func() error { calls++; return storage.ErrRefused })
	if !errors.Is(err, storage.ErrRefused) || calls != 1 {
		t.Errorf("got %v after %d calls", err, calls)
	}
}
