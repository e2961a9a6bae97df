// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"context"
	"errors"
	"iter"
	"strings"
	"sync/atomic"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/recordcache"
	"example.io/coredump/pkg/util/budget"
)

const (
	// keysPerRequest is the number of keys that stores return in a page of a list.
	keysPerRequest = 1000
	// keysPerDump is the number of objects of a dump: record, core and context.
	keysPerDump = 3
	// pageMemory is the memory for the response to a list request, in bytes.
	pageMemory = 1 << 20
)

// errRefused ends a list after a call of Index.refuse.
var errRefused = errors.New("too many keys")

// listing is the result of a list of a part.
type listing struct {
	storage.Bucket            // the store
	crashes, dumps, histories recordcache.List[storage.Object]
	// skipped contains the errors of the namespaces with too many crash records, by the prefix of
	// those. The listing has only the first record of each, which shows that the namespace exists.
	skipped  map[string]error
	began    time.Time
	requests int // approximately
	// outdated is set if the listing must not be used, and replacing if the next one has begun.
	outdated, replacing atomic.Bool
}

// size returns the memory in bytes.
func (l *listing) size() int64 { return l.crashes.Size() + l.dumps.Size() + l.histories.Size() }

// newListing lists the keys of a part, or returns budget.ErrTooLarge. If it finds a namespace with
// too many, it begins again without that.
func (x *Index) newListing(ctx context.Context, key partKey, memory *budget.Reservation) (*listing, error) {
	if err := memory.Wait(ctx, pageMemory); err != nil {
		return nil, err
	}
	for !x.isRefused(key) {
		l := &listing{Bucket: x.store, began: time.Now(), skipped: map[string]error{}}
		if err := x.fill(ctx, l, key, memory); !errors.Is(err, errRefused) {
			return l, err
		}
	}
	return nil, TooLarge(key.namespace, x.maxRecords)
}

// fill adds the keys of a part to an empty listing.
func (x *Index) fill(ctx context.Context, l *listing, key partKey, memory *budget.Reservation) error {
	total := int64(0)
	// keys is the number of keys that the store lists for each of the objects.
	add := func(list *recordcache.List[storage.Object], objects iter.Seq2[storage.Object, error], keys int) error {
		for obj, err := range objects {
			if total++; err == nil && total%keysPerRequest == 0 {
				err = memory.Resize(pageMemory + l.size())
			}
			if total > 2*x.maxRecords {
				x.refuse(key)
				return errRefused
			}
			if err != nil {
				return storage.ListError(err)
			}
			list.Add(obj)
		}
		l.requests += 1 + list.Len()*keys/keysPerRequest
		return ctx.Err() // the list may be incomplete
	}
	dir := strings.TrimPrefix(key.namespace+"/", "/")
	// storage.Crashes and history.Reader depend on this order.
	if key.crashes {
		if err := add(&l.crashes, x.crashes(ctx, l, storage.CrashesPrefix+dir), 1); err != nil {
			return err
		}
	}
	dumps := storage.NewDumps(x.store).Identified().Records(ctx, storage.Scope{Namespace: key.namespace}, "")
	if err := add(&l.dumps, dumps, keysPerDump); err != nil || !key.crashes {
		return err
	}
	return add(&l.histories, x.store.List(ctx, history.Prefix+dir, ""), 1)
}

// crashes yields the objects with crash records below a prefix, and sets l.skipped.
func (x *Index) crashes(ctx context.Context, l *listing, prefix string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		counts := map[string]int64{}
		for after, again := "", true; again; {
			again = false
			for obj, err := range x.store.List(ctx, prefix, after) {
				if !yield(obj, err) || err != nil {
					return
				}
				namespace, _, _ := strings.Cut(strings.TrimPrefix(obj.Key, storage.CrashesPrefix), "/")
				if counts[namespace]++; counts[namespace] > x.maxRecords {
					x.refuse(partKey{namespace, true})
					yield(storage.Object{}, errRefused)
					return
				}
				if again = counts[namespace] == 1 && x.isRefused(partKey{namespace, true}); again {
					if storage.ValidNamespace(namespace) { // unidentified crashes are not served
						l.skipped[storage.CrashesPrefix+namespace+"/"] = TooLarge(namespace, x.maxRecords)
					}
					after = storage.CrashesPrefix + namespace + "0" // the byte after "/"
					break
				}
			}
		}
	}
}
