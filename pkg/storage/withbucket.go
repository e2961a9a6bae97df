// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

// WithBucket returns a copy of d that sends its requests to b, which must be a view of the same
// objects. The copy shares the caches of d.
func (d *Dumps) WithBucket(b Bucket) *Dumps {
	other := *d
	other.records = new(*d.records)
	other.bucket = b
	return &other
}

// WithBucket returns a copy of c that sends its requests to b; see Dumps.WithBucket.
func (c *Crashes) WithBucket(b Bucket) *Crashes {
	other := *c
	other.records = new(*c.records)
	other.bucket = b
	other.dumps = c.dumps.WithBucket(b)
	return &other
}
