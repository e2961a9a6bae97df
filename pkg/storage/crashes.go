// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/lru"
)

// Crashes reads and writes the crashes in a bucket, with and without a dump. It is safe for
// concurrent use.
type Crashes struct {
	*records[v1alpha1.PodCrash]
	dumps *Dumps
	pages *lru.Cache[Scope, crashPages]
}

// NewCrashes returns the crashes in the bucket.
func NewCrashes(b Bucket) *Crashes { return NewDumps(b).Crashes() }

// Crashes returns the crashes in the same bucket. They share the cache of d.
func (d *Dumps) Crashes() *Crashes {
	return &Crashes{
		records: &records[v1alpha1.PodCrash]{
			d.bucket, d.cache, d.reads, decodeListedCrash,
			func(c *v1alpha1.PodCrash) string { return c.Spec.Process.Executable },
		},
		dumps: d.Identified(),
		pages: lru.New[Scope, crashPages](crashPagesSize).In(d.budget),
	}
}

// Put stores the record of a crash, unless it exists. The state of the core is Pending or Missing.
func (c *Crashes) Put(ctx context.Context, k CrashKey, crash *v1alpha1.PodCrash) error {
	return c.create(ctx, k.Record(), k, crash, v1alpha1.CorePending, v1alpha1.CoreMissing)
}

// PutCore stores the record again when it is known what became of the core, unless it has been
// called before. The state is Stored or Missing. Call it for Stored after the dump is committed.
func (c *Crashes) PutCore(ctx context.Context, k CrashKey, crash *v1alpha1.PodCrash) error {
	return c.create(ctx, k.CoreRecord(), k, crash, v1alpha1.CoreStored, v1alpha1.CoreMissing)
}

// create creates an object, unless it exists. It replaces one that it cannot read, because that is
// the result of an earlier call with the same record.
func (c *Crashes) create(ctx context.Context, key string, k CrashKey, crash *v1alpha1.PodCrash, states ...v1alpha1.CoreState) error {
	if state := crash.Status.Core.State; !slices.Contains(states, state) {
		return fmt.Errorf("%w state %.40q of a core: must be one of %q", ErrInvalid, state, states)
	}
	data, err := EncodeCrash(k, crash)
	if err != nil {
		return err
	}
	opts := PutOptions{IfAbsent: true, MaxSize: int64(len(data)), ContentType: "application/json"}
	_, err = c.bucket.Put(ctx, key, bytes.NewReader(data), opts)
	if errors.Is(err, ErrExists) {
		// Some stores and proxies also send this response if they refuse a request for another
		// reason, and a website in place of the store has a page for each key.
		var obj Object
		if obj, err = c.bucket.Stat(ctx, key); err == nil {
			_, err = c.read(ctx, obj)
		}
		if errors.Is(err, ErrNotFound) || errors.Is(err, ErrDenied) || errors.Is(err, ErrCorrupt) {
			opts.IfAbsent = false
			_, err = c.bucket.Put(ctx, key, bytes.NewReader(data), opts)
		}
	}
	if errors.Is(err, ErrInvalid) { // EncodeCrash has checked the crash, so the store is the reason
		return refusedError("put", key, err)
	}
	return err
}
