// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"context"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
)

// maxSearched is the number of crashes, the newest of a namespace, that are searched for an
// earlier name. It limits the cost of a request for a group that does not exist.
const maxSearched = 5000

// currentName returns the name of the group of the newest crash that had the earlier name.
// It returns storage.ErrNotFound if there is none. It does not check permissions.
func (r *Reader) currentName(ctx context.Context, namespace, earlier string) (string, error) {
	if !crashgroup.IsName(earlier) {
		return "", storage.ErrNotFound
	}
	uid, err := r.current.NamespaceUID(ctx, namespace)
	if err != nil || uid == "" {
		return "", cmp.Or(err, storage.ErrNotFound)
	}
	// After an error, the search also reads the records of neighbors.
	isNeighbor, _ := r.history.Neighbors(ctx, namespace, uid, crashgroup.WorkloadOfName(earlier))
	scope := storage.Scope{Namespace: namespace, NamespaceUID: uid, Omit: &storage.Omissions{Unneeded: isNeighbor}}
	searched := 0
	for l, err := range r.crashes.ListUpTo(ctx, scope, "", 0) {
		if err != nil {
			return "", err
		}
		if l.Record != nil && l.NamespaceUID == uid && crashgroup.HasName(l.Record, earlier) {
			return crashgroup.Name(l.Record), nil
		}
		if searched++; searched == maxSearched {
			break
		}
	}
	return r.successor(ctx, namespaceID{namespace, uid}, earlier)
}

// successor is currentName for crashes with old or removed records. It reads the history.
func (r *Reader) successor(ctx context.Context, ns namespaceID, earlier string) (string, error) {
	memory := r.budget.Begin(ns.name)
	defer memory.Release()
	l, err := r.history.WithMemory(memory).List(ctx, ns.name, ns.uid)
	if err != nil {
		return "", err
	}
	groups, err := l.Groups(ctx, crashgroup.WorkloadOfName(earlier))
	if name := crashgroup.Successor(groups, earlier); name != "" {
		return name, nil
	}
	return "", cmp.Or(err, storage.ErrNotFound)
}
