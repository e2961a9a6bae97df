// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"context"
	"iter"
	"strings"

	"example.io/coredump/pkg/storage"
)

// forScope returns the Reader for one list. Most namespaces have no dumps, so a list of all of them
// saves nearly a third of its requests if it first lists those that have some. It can then lack the
// first dump of a namespace, if that is stored during the list.
func (r *Reader) forScope(ctx context.Context, scope storage.Scope) (*Reader, error) {
	if scope.Namespace != "" {
		return r, nil
	}
	b := dumpDirs{r.dumps.Bucket(), map[string]bool{}}
	for name, err := range r.dumps.Namespaces(ctx) {
		if err != nil {
			return nil, err
		}
		b.exists[strings.Clone(name)] = true
	}
	return r.WithBucket(b), ctx.Err()
}

// dumpDirs is a bucket that knows which namespaces have a directory with dumps.
type dumpDirs struct {
	storage.Bucket
	exists map[string]bool
}

// List sends no request for a missing directory.
func (b dumpDirs) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	if name, _, _ := strings.Cut(prefix, "/"); storage.ValidNamespace(name) && !b.exists[name] {
		return func(func(storage.Object, error) bool) {}
	}
	return b.Bucket.List(ctx, prefix, after)
}
