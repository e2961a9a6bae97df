// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"iter"
	"strings"

	"example.io/coredump/pkg/storage"
)

// WithBucket returns a copy of r that sends its requests to b; see storage.Dumps.WithBucket.
func (r *Reader) WithBucket(b storage.Bucket) *Reader {
	other := *r
	other.bucket = b
	other.dumps = r.dumps.WithBucket(b)
	other.crashes = r.crashes.WithBucket(b)
	return &other
}

// WithoutDumps returns a copy of r for a namespace without dumps; see Directories. It sends no
// request to list them, so its groups lack a dump that has been stored since.
func (r *Reader) WithoutDumps() *Reader { return r.WithBucket(withoutDumps{r.bucket}) }

// withoutDumps is a bucket in which the directories of namespaces are empty.
type withoutDumps struct{ storage.Bucket }

func (b withoutDumps) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	if dir, _, _ := strings.Cut(prefix, "/"); storage.ValidNamespace(dir) {
		return func(func(storage.Object, error) bool) {}
	}
	return b.Bucket.List(ctx, prefix, after)
}
