// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package storage

import (
	"context"
	"sync"
	"time"
)

// SlowNamespace is the time after which a partial list skips a namespace. With the time until a
// Pause, it is less than the minute that a request may take.
const SlowNamespace = 20 * time.Second

// Omissions describes what a list can leave out. Its functions must be safe for concurrent use.
type Omissions struct {
	// Unneeded reports whether the caller needs only the key of a record, which is then not read.
	// It can be nil.
	Unneeded func(Object) bool
	// Partial allows a list of all namespaces to skip those that are too large or too slow.
	Partial bool
	// Skipped is called for each namespace that the list lacks, at least once.
	Skipped func(namespace string, reason error)

	slow sync.Map // the namespaces that were too slow
}

// IsPartial returns Partial, or false if o is nil.
func (o *Omissions) IsPartial() bool { return o != nil && o.Partial }

// readUnlessOmitted reads a record, or returns only its object. omit can be nil.
func readUnlessOmitted[T any](ctx context.Context, r reader[T], omit *Omissions, obj Object) (Listed[T], error) {
	if omit != nil && omit.Unneeded != nil && omit.Unneeded(obj) {
		return Listed[T]{Object: obj}, nil
	}
	if !omit.IsPartial() {
		return r.Read(ctx, obj)
	}
	k, _ := ParseRecordKey(obj.Key)
	if _, slow := omit.slow.Load(k.Namespace); slow {
		return Listed[T]{Object: obj}, nil
	}
	limited, cancel := context.WithTimeout(ctx, SlowNamespace)
	defer cancel()
	l, err := r.Read(limited, obj)
	if err == nil || limited.Err() == nil || ctx.Err() != nil {
		return l, err
	}
	omit.slow.Store(k.Namespace, true)
	omit.Skipped(k.Namespace, limited.Err())
	return Listed[T]{Object: obj}, nil
}
