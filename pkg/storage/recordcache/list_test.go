// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package recordcache

import (
	"cmp"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestMergedListsYieldTheirItemsFromAnyPosition(t *testing.T) {
	var all []int
	var lists []*List[int]
	for _, length := range []int{blockLength, 0, 1, 3*blockLength + 1, blockLength - 1} {
		items := make([]int, length)
		for i := range items {
			items[i] = rand.N(1000)
		}
		slices.Sort(items)
		l := &List[int]{}
		for _, item := range items {
			l.Add(item)
		}
		if l.Len() != length {
			t.Errorf("the length is %d, want %d", l.Len(), length)
		}
		all = append(all, items...)
		lists = append(lists, l)
	}
	slices.Sort(all)
	for first := 0; first <= 1000; first += 25 {
		var parts []iter.Seq[int]
		for _, l := range lists {
			parts = append(parts, l.From(func(item int) bool { return item >= first }))
		}
		i, _ := slices.BinarySearch(all, first)
		if got := slices.Collect(Merge(cmp.Compare, parts...)); !slices.Equal(got, all[i:]) {
			t.Fatalf("from %d: got %v, want %v", first, got, all[i:])
		}
	}
}

func TestSearchesInOneBlockDecompressItOnce(t *testing.T) {
	var l List[int]
	for i := range 2 * blockLength {
		l.Add(i)
	}
	for _, i := range []int{0, 1, 0} {
		first := l.block(i)
		if shared := &l.block(i)[0] == &first[0]; !shared || first[0] != i*blockLength {
			t.Errorf("block %d begins with %d, and a second read shares it: %t; want %d and true", i, first[0], shared, i*blockLength)
		}
	}
}
