// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"fmt"
	"maps"
	"time"

	"example.io/coredump/pkg/util/budget"
)

const (
	// RefusalTime is the time for which a watch that was too large is refused without another list
	// of the bucket.
	RefusalTime = 30 * time.Minute
	// recordMemory is the memory that watches need for a record in total, in bytes.
	recordMemory = 400
)

// MaxRecords returns the number of records that a watch can follow with the budget of a server. An
// Index keeps as many crash records of a namespace, and twice as many keys in a part.
func MaxRecords(b *budget.Budget) int64 { return b.Lasting().Max() / recordMemory }

// TooLarge returns the budget.ErrTooLarge for a namespace, or for all if it is empty, with more
// than limit records.
func TooLarge(namespace string, limit int64) error {
	where := "the cluster"
	if namespace != "" {
		where = "namespace " + namespace
	}
	return budget.Refuse(fmt.Errorf("cannot watch more than %d records in %s: %w", limit, where, budget.ErrTooLarge))
}

// refuse remembers for RefusalTime that a part is too large.
func (x *Index) refuse(key partKey) {
	x.mu.Lock()
	defer x.mu.Unlock()
	maps.DeleteFunc(x.refused, func(_ partKey, until time.Time) bool { return time.Now().After(until) })
	x.refused[key] = time.Now().Add(RefusalTime)
}

func (x *Index) isRefused(key partKey) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return time.Now().Before(x.refused[key])
}
