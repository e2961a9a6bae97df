// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
)

// listing contains the records that a poll has listed. Each needs about 100 bytes and its key. It
// is not safe for concurrent use, except as described for apply.
type listing struct {
	states map[string]*recordState // by the key of the record
	set    listmeta.RecordSet
	poll   uint64 // number of the last poll
}

// recordState is the state of a record in the bucket.
type recordState struct {
	etag     string
	modified int64 // in nanoseconds since 1970
	size     int64
	poll     uint64 // last poll that listed the record
}

// listed returns the state as the bucket has listed it.
func (s *recordState) listed(key string) storage.Object {
	return storage.Object{Key: key, Size: s.size, ETag: s.etag, LastModified: time.Unix(0, s.modified)}
}

// compare returns the difference between a new list of records and the listing. The listing
// remains unchanged until apply is called. listed selects the namespaces in the list; nil means
// all.
func (s *listing) compare(records iter.Seq2[storage.Object, error], listed func(namespace string) bool) (d difference, err error) {
	s.poll++
	for l, err := range records {
		if err != nil {
			return d, err
		}
		state := s.states[l.Key]
		if state == nil {
			d.added = append(d.added, l)
			continue
		}
		state.poll = s.poll
		if state.etag != l.ETag {
			d.modified = append(d.modified, l)
		}
	}
	for key, state := range s.states {
		if state.poll != s.poll && (listed == nil || listed(listmeta.Namespace(key))) {
			d.deleted = append(d.deleted, state.listed(key))
		}
	}
	slices.SortFunc(d.added, byTime)
	slices.SortFunc(d.modified, byTime)
	slices.SortFunc(d.deleted, byTime)
	return d, nil
}

func byTime(a, b storage.Object) int {
	return cmp.Or(a.LastModified.Compare(b.LastModified), cmp.Compare(a.Key, b.Key))
}

// apply updates the listing with the result of the last compare. It must not run concurrently with
// records; all other methods can.
func (s *listing) apply(d difference) {
	for _, l := range slices.Concat(d.added, d.modified) {
		if s.states[l.Key] == nil {
			s.set.Add(l.Key)
		}
		s.states[l.Key] = &recordState{l.ETag, l.LastModified.UnixNano(), l.Size, s.poll}
	}
	for _, l := range d.deleted {
		s.set.Remove(l.Key)
		delete(s.states, l.Key)
	}
}

// record is a record of a listing. It is smaller than storage.Object.
type record struct {
	key string
	*recordState
}

// records returns the selected records, sorted by key.
func (s *listing) records(selected func(key string) bool) (records []record) {
	for key, state := range s.states {
		if selected(key) {
			records = append(records, record{key, state})
		}
	}
	slices.SortFunc(records, func(a, b record) int { return cmp.Compare(a.key, b.key) })
	return records
}

// since returns the records that were added, modified or replaced after a list. ok is false if
// listed does not contain all records of the list, which have the fingerprint, or if others were
// deleted: it is unknown which of them the user could see. It ignores the records that omit
// selects.
func (s *listing) since(listed []storage.Object, fingerprint listmeta.Fingerprint, omit func(key string) bool) (d difference, ok bool) {
	list := listing{states: map[string]*recordState{}}
	list.apply(difference{added: listed})
	if list.set.Fingerprint() != fingerprint {
		return difference{}, false
	}
	d, _ = list.compare(func(yield func(storage.Object, error) bool) {
		for key, state := range s.states {
			if !yield(state.listed(key), nil) {
				return
			}
		}
	}, nil)
	d.remove(omit)
	if d.tooLarge() || slices.Contains(slices.Collect(maps.Values(d.replaced())), false) {
		return difference{}, false
	}
	return d, true
}

// podOf returns <namespace>/<pod> of the key of a record.
func podOf(key string) string {
	namespace, rest, _ := strings.Cut(key, "/")
	return key[:len(namespace)+1+strings.IndexByte(rest, '/')]
}

const (
	// maxAdded is the maximum number of new records that addedSince removes to find a fingerprint.
	// Each attempt has a chance of one in 2^28 to match by accident.
	maxAdded = 256
	// clockSkew is the maximum age, at the beginning of a list, of a record that the list does not
	// contain. It covers the duration of the list and the difference between the clocks of the
	// object store and the server.
	clockSkew = time.Minute
)

// addedSince returns the records that were added after a list. The list began at t, and its records
// have the fingerprint. ok is false if the fingerprint does not match, because a record was deleted
// or the list never existed.
func (s *listing) addedSince(t time.Time, fingerprint listmeta.Fingerprint) (added []storage.Object, ok bool) {
	var newer []storage.Object
	for key, state := range s.states {
		if state.modified >= t.Add(-clockSkew).UnixNano() {
			newer = append(newer, state.listed(key))
		}
	}
	slices.SortFunc(newer, byTime)
	set := s.set
	for i := len(newer); ; i-- {
		if set.Fingerprint() == fingerprint {
			return newer[i:], true
		}
		if i == 0 || len(newer)-i == maxAdded {
			return nil, false
		}
		set.Remove(newer[i-1].Key)
	}
}
