// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"context"
	"iter"
	"slices"
	"sort"
	"strings"

	"example.io/coredump/pkg/storage"
)

const (
	// PageSize is the number of keys in a full page of a list.
	PageSize = 1000
	// afterAll sorts after all characters of the keys.
	afterAll = "~"
)

// List implements storage.Bucket.
func (b *Bucket) List(_ context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		for page := b.page(prefix, after, PageSize); len(page) > 0; page = b.page(prefix, page[len(page)-1].Key, PageSize) {
			for _, obj := range page {
				if !yield(obj, nil) {
					return
				}
			}
		}
	}
}

// ListDirs implements storage.Bucket.
func (b *Bucket) ListDirs(_ context.Context, prefix, after string) iter.Seq2[string, error] {
	return func(yield func(string, error) bool) {
		for obj := range b.children(prefix, prefix+after+"/"+afterAll) {
			if dir, ok := strings.CutSuffix(obj.Key[len(prefix):], "/"); ok && !yield(dir, nil) {
				return
			}
		}
	}
}

// children yields the objects and the directories directly below a prefix. A directory has only a
// key, which ends with "/".
func (b *Bucket) children(prefix, after string) iter.Seq[storage.Object] {
	return func(yield func(storage.Object) bool) {
		for page := b.page(prefix, after, 1); len(page) > 0; page = b.page(prefix, lastKey(page[0]), 1) {
			if dir, _, ok := strings.Cut(page[0].Key[len(prefix):], "/"); ok {
				page[0] = storage.Object{Key: prefix + dir + "/"}
			}
			if !yield(page[0]) {
				return
			}
		}
	}
}

func isDir(obj storage.Object) bool { return strings.HasSuffix(obj.Key, "/") }

// lastKey returns the key after which a list continues behind an object or a directory.
func lastKey(obj storage.Object) string {
	if isDir(obj) {
		return obj.Key + afterAll
	}
	return obj.Key
}

// page returns the first objects with a prefix after a key.
func (b *Bucket) page(prefix, after string, most int) []storage.Object {
	stored, _ := b.Page(prefix, after, most)
	page := append(b.computedPage(prefix, after, most), stored...)
	slices.SortFunc(page, func(x, y storage.Object) int { return strings.Compare(x.Key, y.Key) })
	return page[:min(most, len(page))]
}

func (b *Bucket) computedPage(prefix, after string, most int) (page []storage.Object) {
	b.mu.RLock()
	defer b.mu.RUnlock()
	now := b.Now()
	from := max(prefix, after+"\x00")
	first := sort.Search(len(b.dirs), func(i int) bool { return b.dirs[i].dir+afterAll >= from })
	for _, l := range b.dirs[first:] {
		for _, r := range l.records[l.search(from):] {
			if l.storedAt(r).After(now) {
				continue
			}
			obj := l.object(r)
			if len(page) == most || !strings.HasPrefix(obj.Key, prefix) {
				return page
			}
			page = append(page, obj)
		}
	}
	return page
}
