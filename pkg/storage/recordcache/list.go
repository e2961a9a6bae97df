// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package recordcache

import (
	"iter"
	"slices"
	"sort"
	"sync"
	"sync/atomic"
)

// blockLength is the number of items that are compressed together.
const blockLength = 256

// listCompressor compresses the blocks of all lists.
var listCompressor = sync.OnceValue(newCompressor)

// List is a long sorted list in little memory: the key, ETag, size and time of a record need about
// 40 bytes instead of 250. The zero value is empty. After the last Add, it is safe for concurrent
// use.
type List[T any] struct {
	blocks []block[T]
	rest   []T // not compressed yet
	// open is the block that was read last. Most searches come in the order of the list.
	open atomic.Pointer[openBlock[T]]
}

type openBlock[T any] struct {
	index int
	items []T
}

type block[T any] struct {
	last T
	data []byte
}

// Add appends an item, which must not sort before the previous one.
func (l *List[T]) Add(item T) {
	l.rest = append(l.rest, item)
	if len(l.rest) == blockLength {
		l.blocks = append(l.blocks, block[T]{item, listCompressor().compress("", &l.rest)})
		l.rest = l.rest[:0]
	}
}

// Len returns the number of items.
func (l *List[T]) Len() int { return len(l.blocks)*blockLength + len(l.rest) }

// Size returns the approximate memory in bytes.
func (l *List[T]) Size() int64 {
	size := (len(l.blocks) + cap(l.rest)) * overhead
	if len(l.blocks) > 0 {
		size += blockLength * overhead // for l.open
	}
	for _, b := range l.blocks {
		size += cap(b.data)
	}
	return int64(size)
}

// From yields the items from the first one for which reached returns true. reached must also return
// true for all later items.
func (l *List[T]) From(reached func(T) bool) iter.Seq[T] {
	return func(yield func(T) bool) {
		first := sort.Search(len(l.blocks), func(i int) bool { return reached(l.blocks[i].last) })
		for i := first; i <= len(l.blocks); i++ {
			for item := range From(l.block(i), reached) {
				if !yield(item) {
					return
				}
			}
		}
	}
}

// block returns the items of a block, or those after the last block. They are shared.
func (l *List[T]) block(i int) (items []T) {
	if i == len(l.blocks) {
		return l.rest
	}
	if open := l.open.Load(); open != nil && open.index == i {
		return open.items
	}
	if err := listCompressor().decompress(l.blocks[i].data, &items); err != nil {
		panic(err) // Add has compressed the data
	}
	l.open.Store(&openBlock[T]{i, items})
	return items
}

// From is List.From for a sorted slice.
func From[T any](items []T, reached func(T) bool) iter.Seq[T] {
	return slices.Values(items[sort.Search(len(items), func(i int) bool { return reached(items[i]) }):])
}

// Merge yields the items of at least one sorted list, in their order. Of equal items, those of an
// earlier list come first.
func Merge[T any](compare func(a, b T) int, lists ...iter.Seq[T]) iter.Seq[T] {
	if len(lists) == 1 {
		return lists[0]
	}
	half := len(lists) / 2
	return func(yield func(T) bool) {
		next, stop := iter.Pull(Merge(compare, lists[:half]...))
		defer stop()
		a, more := next()
		for b := range Merge(compare, lists[half:]...) {
			for ; more && compare(a, b) <= 0; a, more = next() {
				if !yield(a) {
					return
				}
			}
			if !yield(b) {
				return
			}
		}
		for more && yield(a) {
			a, more = next()
		}
	}
}
