// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"slices"

	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
)

// difference contains the records that have changed between two polls, oldest first.
type difference struct {
	added, modified, deleted []storage.Object
}

func (d *difference) len() int { return len(d.added) + len(d.modified) + len(d.deleted) }

// sizeOf returns the stored size of records.
func sizeOf(lists ...[]storage.Object) (n int64) {
	for _, list := range lists {
		for _, l := range list {
			n += l.Size
		}
	}
	return n
}

// tooLarge reports whether clients should list again instead.
func (d *difference) tooLarge() bool {
	return d.len() > maxChanges || sizeOf(d.added, d.modified) > maxBytes || sizeOf(d.deleted) > 2*maxBytes
}

// remove removes the selected records.
func (d *difference) remove(selected func(key string) bool) {
	for _, list := range []*[]storage.Object{&d.added, &d.modified, &d.deleted} {
		*list = slices.DeleteFunc(*list, func(l storage.Object) bool { return selected(l.Key) })
	}
}

// object identifies the object of the API that a record describes.
type object struct{ namespace, id string }

func objectOf(record storage.Object) object {
	k, _ := listmeta.ParseKey(record.Key)
	return object{k.Namespace, k.ID}
}

// replaced returns the objects that another record describes now.
func (d *difference) replaced() map[object]bool {
	replaced := map[object]bool{}
	for _, obj := range d.deleted {
		replaced[objectOf(obj)] = false
	}
	for _, obj := range d.added {
		if _, ok := replaced[objectOf(obj)]; ok {
			replaced[objectOf(obj)] = true
		}
	}
	return replaced
}
