// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package listmeta

import (
	"math/rand/v2"

	"github.com/cespare/xxhash/v2"

	"example.io/coredump/pkg/storage"
)

// Fingerprint identifies a set of records with a high probability. 0 means that the set is unknown.
// It has 28 bits: if 256 fingerprints are compared with a wrong one, the probability of a match is
// one in a million. The client then misses a deletion.
type Fingerprint uint32

const (
	fingerprintBits = 28
	fingerprintMask = 1<<fingerprintBits - 1
)

// RandomFingerprint returns a random fingerprint, for a list with an unknown set of records.
func RandomFingerprint() Fingerprint { return Fingerprint(rand.Uint32N(fingerprintMask)) + 1 }

// RecordSet is a set of records. It stores only the sum of their hashes, which is sufficient for
// the fingerprint. The zero value is an empty set. It is not safe for concurrent use.
type RecordSet struct{ sum uint64 }

// Add adds the key of a record, which must not be in the set.
func (s *RecordSet) Add(key string) { s.sum += xxhash.Sum64String(key) }

// Remove removes the key of a record, which must be in the set.
func (s *RecordSet) Remove(key string) { s.sum -= xxhash.Sum64String(key) }

// Fingerprint returns the fingerprint of the set. It depends only on the records in the set, so all
// servers return the same one.
func (s *RecordSet) Fingerprint() Fingerprint { return Fingerprint(s.sum%fingerprintMask) + 1 }

const (
	// MaxRecords is the maximum number of records that Records stores.
	MaxRecords = 10_000
	// ObjectSize is the approximate memory of a storage.Object with its strings, in bytes.
	ObjectSize = 256
)

// Records contains the records that a list has read. If more are added, a copy does not change.
type Records struct {
	RecordSet
	// Page contains the records of the current page, or the first MaxRecords of them.
	Page []storage.Object
}

// Add adds a record, which must not be in the set.
func (r *Records) Add(record storage.Object) {
	r.RecordSet.Add(record.Key)
	if len(r.Page) < MaxRecords {
		r.Page = append(r.Page, record)
	}
}
