// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"cmp"
	"iter"
	"slices"

	"example.io/coredump/pkg/storage/recordcache"
)

// runLength is the number of records that are sorted in uncompressed form, in which each needs
// objectSize bytes.
const runLength, objectSize = 1 << 15, 320

// crashObject is an object with a record of a crash or of its dump. Its fields are exported for
// package recordcache.
type crashObject struct {
	Object
	Namespace, ID string
	Source        recordSource
}

// recordSource is the type of a record. The smaller one knows more about the core.
type recordSource int

const (
	fromDump  recordSource = iota // the dump exists
	fromCore                      // CrashKey.CoreRecord
	fromCrash                     // CrashKey.Record
)

// newCrashObject returns a crashObject without an ID if the object is not a record.
func newCrashObject(obj Object) crashObject {
	if k, core, ok := ParseCrashKey(obj.Key); ok {
		r := crashObject{obj, k.Namespace, k.ID, fromCrash}
		if core {
			r.Source = fromCore
		}
		return r
	}
	k, _ := ParseKey(obj.Key)
	return crashObject{obj, k.Namespace, k.ID, fromDump}
}

// crashAt returns the place of a record in a list.
func crashAt(key string) crashObject { return newCrashObject(Object{Key: key}) }

// compareCrashes sorts the newest crash first. It returns 0 for records of the same crash.
func compareCrashes(a, b crashObject) int {
	if byTime := cmp.Compare(b.ID, a.ID); byTime != 0 {
		return byTime
	}
	return cmp.Compare(a.Namespace, b.Namespace)
}

// compareRecords sorts like compareCrashes, and the record that knows most about the core first.
func compareRecords(a, b crashObject) int {
	return cmp.Or(compareCrashes(a, b), cmp.Compare(a.Source, b.Source))
}

// crashOrder sorts the records of a list by time, which is not the order of their keys. It sorts
// and compresses them in runs, so that a million fit into the memory.
type crashOrder struct {
	runs []*recordcache.List[crashObject]
	rest []crashObject
}

func (o *crashOrder) add(record crashObject) {
	o.rest = append(o.rest, record)
	if len(o.rest) == runLength {
		o.compress()
	}
}

// compress ends the current run. Afterwards, copies of o are safe for concurrent use.
func (o *crashOrder) compress() {
	slices.SortFunc(o.rest, compareRecords)
	run := &recordcache.List[crashObject]{}
	for _, record := range o.rest {
		run.Add(record)
	}
	o.runs = append(slices.Clip(o.runs), run)
	o.rest = nil
}

// len returns the number of records.
func (o *crashOrder) len() int {
	n := len(o.rest)
	for _, run := range o.runs {
		n += run.Len()
	}
	return n
}

// size returns the memory in bytes.
func (o *crashOrder) size() int64 {
	bytes := int64(len(o.rest)) * objectSize
	for _, run := range o.runs {
		bytes += run.Size()
	}
	return bytes
}

// from yields the records, beginning with the crash of the record with the key, or with the newest
// crash if the key is empty.
func (o *crashOrder) from(key string) iter.Seq[crashObject] {
	first := crashAt(key)
	reached := func(r crashObject) bool { return key == "" || compareCrashes(r, first) >= 0 }
	slices.SortFunc(o.rest, compareRecords)
	runs := []iter.Seq[crashObject]{recordcache.From(o.rest, reached)}
	for _, run := range o.runs {
		runs = append(runs, run.From(reached))
	}
	return recordcache.Merge(compareRecords, runs...)
}

// crashesAfter yields the first record of each crash after the crash of the record with the key.
func (o *crashOrder) crashesAfter(key string) iter.Seq[crashObject] {
	return func(yield func(crashObject) bool) {
		last := crashAt(key)
		for record := range o.from(key) {
			if compareCrashes(record, last) != 0 && !yield(record) {
				return
			}
			last = record
		}
	}
}
