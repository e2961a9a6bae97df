// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"context"
	"errors"
	"io"
	"iter"
	"strings"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/recordcache"
)

// view contains the objects of a part at one time. It is a bucket that lists them from memory,
// unless it is outdated. All other requests go to the store.
type view struct {
	*listing
	added   []storage.Object // since the listing, sorted by key
	version Version
}

// Version identifies the content of a view. If two views have the same Listing, they differ only in
// the namespaces with different numbers in Added.
type Version struct {
	// Listing is the number of a list of the bucket. It is at least 1.
	Listing uint64
	// Added contains the number of records of each namespace that journals have added since.
	Added map[string]int
}

// objects is like storage.Bucket.List.
func (v *view) objects(prefix, after string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		reached := func(obj storage.Object) bool { return obj.Key >= prefix && obj.Key > after }
		lists := []iter.Seq[storage.Object]{recordcache.From(v.added, reached)}
		for _, l := range v.lists(prefix) {
			lists = append(lists, l.From(reached))
		}
		last := ""
		for obj := range recordcache.Merge(func(a, b storage.Object) int { return strings.Compare(a.Key, b.Key) }, lists...) {
			if !strings.HasPrefix(obj.Key, prefix) || obj.Key != last && !yield(obj, nil) {
				return
			}
			last = obj.Key
		}
	}
}

// lists returns the lists that can contain keys with the prefix. A search in the others would
// decompress a block of each.
func (l *listing) lists(prefix string) (lists []*recordcache.List[storage.Object]) {
	if overlap(prefix, storage.CrashesPrefix) {
		lists = append(lists, &l.crashes)
	}
	if overlap(prefix, history.Prefix) {
		lists = append(lists, &l.histories)
	}
	if !strings.HasPrefix(prefix, "_") {
		lists = append(lists, &l.dumps)
	}
	return lists
}

// overlap reports whether a key can have both prefixes.
func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// first returns the first key of objects, or "".
func (v *view) first(prefix, after string) string {
	for obj := range v.objects(prefix, after) {
		return obj.Key
	}
	return ""
}

// List implements storage.Bucket. It yields budget.ErrTooLarge instead of an incomplete list.
func (v *view) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	for dir, err := range v.skipped {
		if overlap(prefix, dir) {
			return func(yield func(storage.Object, error) bool) { yield(storage.Object{}, err) }
		}
	}
	if !v.outdated.Load() {
		return v.objects(prefix, after)
	}
	return v.Bucket.List(ctx, prefix, after)
}

// ListDirs implements storage.Bucket.
func (v *view) ListDirs(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	if v.outdated.Load() || after != "" {
		return v.Bucket.ListDirs(ctx, prefix, after)
	}
	return func(yield func(string, error) bool) {
		for key := v.first(prefix, ""); key != ""; key = v.first(prefix, key) {
			if dir, _, ok := strings.Cut(key[len(prefix):], "/"); ok {
				if !yield(dir, nil) {
					return
				}
				key = prefix + dir + "/\xff" // after all keys in the directory
			}
		}
	}
}

// Open implements storage.Bucket. If an object of the view has been deleted, callers list again to
// confirm that or to find its replacement, so they must see the store from then on.
func (v *view) Open(ctx context.Context, key, etag string, offset, length int64) (io.ReadCloser, error) {
	r, err := v.Bucket.Open(ctx, key, etag, offset, length)
	v.noticeDeletion(key, err)
	return r, err
}

// Stat implements storage.Bucket. See Open.
func (v *view) Stat(ctx context.Context, key string) (storage.Object, error) {
	obj, err := v.Bucket.Stat(ctx, key)
	v.noticeDeletion(key, err)
	return obj, err
}

func (v *view) noticeDeletion(key string, err error) {
	if errors.Is(err, storage.ErrNotFound) && v.first(key, "") == key {
		v.outdated.Store(true)
	}
}
