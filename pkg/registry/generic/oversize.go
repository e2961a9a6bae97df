// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package generic

import (
	"cmp"
	"context"

	"example.io/coredump/pkg/registry/inflight"
	"example.io/coredump/pkg/storage"
)

// sizeCheckAfter is the number of objects after which a list without pages checks its size. That
// costs another list of the keys.
const sizeCheckAfter = 2000

// checkSize returns a Status error if a list without pages and selectors cannot fit into the
// memory. It needs only the keys; reading the records up to the limit would take a minute.
func (s *Store[T]) checkSize(ctx context.Context, q Query) error {
	if q.Options.Limit > 0 || !q.labels.Empty() || !q.fields.Empty() {
		return nil
	}
	scope, err := s.restrict(s.Access.View(ctx), q.Scope)
	if err != nil {
		return err
	}
	scope.Omit = &storage.Omissions{Unneeded: func(storage.Object) bool { return true }}
	var size int64
	for l, err := range s.Records.ListUpTo(ctx, scope, "", 0) {
		size += l.Object.Size
		if err := cmp.Or(err, inflight.CheckListSize(ctx, s.memory, size)); err != nil {
			return err
		}
	}
	return nil
}
