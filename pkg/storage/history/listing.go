// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"time"

	"example.io/coredump/pkg/storage"
)

const (
	// ManyRecords is the number of objects with crash records from which a Reader omits the counted
	// ones. That costs two requests, which take as long as dozens of keys in a list.
	ManyRecords = 100
	// MaxUncounted is the number of records in addition to its history from which a Reader refuses
	// a namespace. It would need minutes to read them.
	MaxUncounted = 100_000
	// refusalTime is the time for which a Reader then refuses the namespace without a new list.
	refusalTime = time.Minute
)

var errUncounted = fmt.Errorf("%w that gc has not counted yet (%d or more)", storage.ErrTooManyCrashes, MaxUncounted)

// Listing contains the keys of the crashes, the dumps and the history of a namespace. It can lack
// crashes without a dump that the history contains.
type Listing struct {
	reader         *Reader
	namespace, uid string
	crashes        iter.Seq[storage.Object]
	history        storage.Object // without a key if there is none
}

// List lists the objects of the namespace with the given UID, without reading them.
func (r *Reader) List(ctx context.Context, namespace, uid string) (*Listing, error) {
	return r.list(ctx, namespace, uid, r.reportsLate)
}

// Poll is List for a bucket that lists from memory, as in a watch. It sends no other request while
// the history of the namespace is unchanged.
func (r *Reader) Poll(ctx context.Context, namespace, uid string) (*Listing, error) {
	return r.list(ctx, namespace, uid, r.listsLate)
}

func (r *Reader) list(ctx context.Context, namespace, uid string, hasLate lateCheck) (*Listing, error) {
	if !storage.ValidNamespace(namespace) || !storage.ValidUID(uid) {
		return nil, fmt.Errorf("%w namespace %.80q with UID %.80q", storage.ErrInvalid, namespace, uid)
	}
	l := &Listing{reader: r, namespace: namespace, uid: uid}
	// gc removes a crash after it is in the history, so crashes must be listed first.
	var err error
	if l.crashes, err = r.records(ctx, storage.Scope{Namespace: namespace, NamespaceUID: uid}, hasLate); err != nil {
		return nil, err
	}
	l.history, err = latest(ctx, r.bucket, namespace, uid)
	return l, err
}

// records lists the crashes of a namespace. If they are many, it omits old ones that are counted.
func (r *Reader) records(ctx context.Context, scope storage.Scope, hasLate lateCheck) (iter.Seq[storage.Object], error) {
	if _, large := r.large.Get(scope); !large {
		all, err := r.crashes.RecordsSince(ctx, scope, time.Time{}, ManyRecords, r.memory)
		if !errors.Is(err, storage.ErrTooManyCrashes) {
			return all, err
		}
		r.large.Add(scope, historyHead{}, 1)
	}
	since := r.countedUntil(ctx, scope, hasLate)
	head, _ := r.large.Get(scope)
	if last, _ := r.refused.Get(scope); last.history == head.key && time.Since(last.time) < refusalTime {
		return nil, errUncounted
	}
	limit := MaxUncounted
	if since.IsZero() && head.key != "" { // the list includes the counted records
		limit += MaxCrashes
	}
	records, err := r.crashes.RecordsSince(ctx, scope, since, limit, r.memory)
	if errors.Is(err, storage.ErrTooManyCrashes) {
		r.refused.Add(scope, refusal{head.key, time.Now()}, 1)
		return nil, errUncounted
	}
	return records, err
}

// refusal says when a namespace had too many records, and the key of its history then.
type refusal struct {
	history string
	time    time.Time
}

// Version returns a digest of the listing. Two listings of a namespace have the same Groups if
// their versions are equal, also on different machines.
func (l *Listing) Version() string {
	h := sha256.New()
	fmt.Fprintf(h, "%s\x00%s", l.history.Key, l.history.ETag)
	for obj := range l.crashes {
		fmt.Fprintf(h, "\x00%s\x00%s", obj.Key, obj.ETag)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}
