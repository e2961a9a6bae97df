// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"time"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
)

const (
	// ManyRecords is the number of objects with crash records from which a Reader omits the counted
	// ones. That costs two requests, which take as long as dozens of keys in a list.
	ManyRecords = 100
	// maxAttempts limits how often Listing.Groups begins again because crashes were deleted.
	maxAttempts = 10
)

// Listing contains the keys of the crashes, the dumps and the history of a namespace. It can lack
// crashes without a dump that the history contains.
type Listing struct {
	reader         *Reader
	namespace, uid string
	crashes        []storage.Object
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
func (r *Reader) records(ctx context.Context, scope storage.Scope, hasLate lateCheck) ([]storage.Object, error) {
	if _, large := r.large.Get(scope); !large {
		all, err := r.crashes.RecordsSince(ctx, scope, time.Time{}, ManyRecords)
		if !errors.Is(err, storage.ErrLimit) {
			return all, err
		}
		r.large.Add(scope, historyHead{}, 1)
	}
	return r.crashes.RecordsSince(ctx, scope, r.countedUntil(ctx, scope, hasLate), 0)
}

// Version returns a digest of the listing. Two listings of a namespace have the same Groups if
// their versions are equal, also on different machines.
func (l *Listing) Version() string {
	h := sha256.New()
	fmt.Fprintf(h, "%s\x00%s", l.history.Key, l.history.ETag)
	for _, obj := range l.crashes {
		fmt.Fprintf(h, "\x00%s\x00%s", obj.Key, obj.ETag)
	}
	return hex.EncodeToString(h.Sum(nil)[:16])
}

// Groups returns the crash groups of the namespace, sorted by name. Crashes and dumps of earlier
// namespaces with the same name do not count. It returns ErrCorrupt if the history is damaged,
// because the groups would seem to be new. The caller owns the result.
//
// If a listed object has been deleted, gc may have added the crash to the history meanwhile. Groups
// then lists the namespace again.
func (l *Listing) Groups(ctx context.Context) ([]*crashgroup.Group, error) {
	for range maxAttempts {
		groups, err := l.count(ctx)
		if !errors.Is(err, storage.ErrChanged) {
			return groups, err
		}
		current, err := l.reader.List(ctx, l.namespace, l.uid)
		if err != nil {
			return nil, err
		}
		*l = *current
	}
	return nil, fmt.Errorf("%w: crashes of namespace %s were deleted during each of %d attempts to read them",
		storage.ErrUnavailable, l.namespace, maxAttempts)
}

// count counts the listed crashes. It returns ErrChanged if one has been deleted.
func (l *Listing) count(ctx context.Context) ([]*crashgroup.Group, error) {
	h, err := Read(ctx, l.reader.bucket, l.namespace, l.uid, l.history)
	if err != nil {
		return nil, err
	}
	all := func(storage.ListedCrash) bool { return true }
	if _, err := h.Add(ctx, l.reader.crashes, slices.Values(l.crashes), all); err != nil {
		return nil, err
	}
	for _, obj := range l.crashes {
		if k, ok := storage.ParseKey(obj.Key); ok {
			h.groups.AddDump(k.ID, k.Name())
		}
	}
	return h.groups.Groups(), nil
}
