// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import "example.io/coredump/pkg/storage"

// WithBucket returns a copy of r that sends its requests to b; see storage.Dumps.WithBucket.
func (r *Reader) WithBucket(b storage.Bucket) *Reader {
	other := *r
	other.bucket = b
	other.dumps = r.dumps.WithBucket(b)
	other.crashes = r.crashes.WithBucket(b)
	return &other
}
