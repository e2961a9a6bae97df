// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"testing"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// killed is a bucket with n successful calls of Delete. All later calls fail, as if the process had
// been killed.
type killed struct {
	*bucket
	n int
}

var errKilled = fmt.Errorf("killed: %w", storage.ErrUnavailable)

func (k *killed) Delete(ctx context.Context, keys ...string) ([]string, error) {
	if k.n--; k.n < 0 {
		return keys, errKilled
	}
	return k.bucket.Delete(ctx, keys...)
}

func (k *killed) Ping(ctx context.Context) error {
	if k.n < 0 {
		return errKilled
	}
	return k.bucket.Ping(ctx)
}

func TestInterruptedRunLeavesOnlyOrphansForNextRun(t *testing.T) {
	p := Policy{MaxAge: day, OrphanGrace: day}
	for n := range 5 {
		b := newBucket(t)
		b.module("a", "u", "00ff", 9*day)
		for i := range 3 {
			b.commit("a", fmt.Sprint(i), 2*day, Origin{})
		}
		if _, err := gc(t, &killed{bucket: b, n: n}, p, nil, now); (err == nil) != (n == 4) {
			t.Fatalf("killed at %d: %v", n, err)
		}
		inv, err := Scan(t.Context(), b)
		if err != nil {
			t.Fatal(err)
		}
		for _, d := range inv.Dumps {
			// After an odd number of calls, only records are removed.
			if !d.isComplete() && (n%2 == 0 || d.objects[record]) {
				t.Errorf("killed at %d: left %v", n, d.keys())
			}
		}
		if _, err := gc(t, b, p, nil, now); err != nil {
			t.Fatal(err)
		}
		if left := b.Content(); len(left) != 0 {
			t.Errorf("killed at %d, the next run leaves %q", n, slices.Sorted(maps.Keys(left)))
		}
	}
}

// protect returns a bucket that rejects the removal of one key with an error of the given kind.
func protect(b *bucket, key string, kind error) storage.Bucket {
	return &storagetest.Faulty{Bucket: b, Before: func(op storagetest.Op, k string) error {
		if op == storagetest.OpDelete && k == key {
			return &storage.Error{Op: "delete", Key: key, Kind: kind}
		}
		return nil
	}}
}

func TestFailedRemovalIsCountedAndOthersContinue(t *testing.T) {
	for _, kind := range []error{storage.ErrDenied, storage.ErrUnavailable} {
		b := newBucket(t)
		kept := b.commit("a", "1", 2*day, Origin{})
		b.commit("a", "2", 2*day, Origin{})
		result, err := gc(t, protect(b, kept.Record(), kind), Policy{MaxAge: day}, nil, now)
		if err != nil {
			t.Fatal(err)
		}
		if result.Removed[RuleMaxAge].N != 1 || result.Failed[RuleMaxAge].N != 1 {
			t.Errorf("%v: result: %+v", kind, result)
		}
		if got, want := slices.Sorted(maps.Keys(b.Content())), []string{kept.Context(), kept.Body(storage.CodecZstd), kept.Record()}; !slices.Equal(got, want) {
			t.Errorf("%v: left %q, want all objects of the protected dump: %q", kind, got, want)
		}
	}
}

func TestCanceledContextStopsExecution(t *testing.T) {
	b := newBucket(t)
	b.commit("a", "1", 2*day, Origin{})
	inv, err := Scan(t.Context(), b)
	if err != nil {
		t.Fatal(err)
	}
	want := b.Content()
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err = Policy{MaxAge: day}.Plan(inv, nil, now).Execute(ctx, b)
	if !errors.Is(err, context.Canceled) {
		t.Errorf("error %v", err)
	}
	if got := b.Content(); !maps.Equal(got, want) {
		t.Errorf("left %q, want %q", got, want)
	}
}
