// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
)

// WithBucket is like that of storage.Dumps.
func (r *Reader) WithBucket(b storage.Bucket) *Reader {
	other := *r
	other.history = r.history.WithBucket(b)
	other.crashes = r.crashes.WithBucket(b)
	return &other
}

// Records implements pollwatch.Source.
func (r *Reader) Records(ctx context.Context, scope storage.Scope, _ string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		for computed, err := range r.inScope(ctx, scope, "", 0, true) {
			if err != nil {
				yield(storage.Object{}, err)
				return
			}
			for _, obj := range computed.objects {
				if !yield(obj, nil) {
					return
				}
			}
		}
	}
}

// ReadAll implements pollwatch.Source. If a group has changed since it was listed, ReadAll yields
// the current one.
func (r *Reader) ReadAll(ctx context.Context, objects []storage.Object) iter.Seq2[listed, error] {
	return func(yield func(listed, error) bool) {
		times, err := r.claimTimes(ctx, true)
		if err != nil {
			yield(listed{}, err)
			return
		}
		var current namespaceID
		var groups []listed
		for _, obj := range objects {
			k, _ := listmeta.ParseKey(obj.Key)
			ns, _ := splitKey(k)
			if ns != current {
				computed, err := r.compute(ctx, storage.Scope{Namespace: ns.name}, ns, times, false)
				if errors.Is(err, storage.ErrCorrupt) {
					computed = skipped(ns, err)
					err = nil
				}
				if err == nil {
					groups, err = r.groups(ctx, computed, true)
				}
				if err != nil {
					yield(listed{}, err)
					return
				}
				current = ns
			}
			g := listed{Key: k, Object: obj, Err: storage.ErrNotFound}
			if i, ok := slices.BinarySearchFunc(groups, k.ID, func(g listed, id string) int { return cmp.Compare(g.Key.ID, id) }); ok {
				g = groups[i]
			}
			if !yield(g, nil) {
				return
			}
		}
	}
}

// Deleted implements pollwatch.Source.
func (*Reader) Deleted(obj storage.Object) (l listed, complete bool) {
	k, _ := listmeta.ParseKey(obj.Key)
	ns, name := splitKey(k)
	l = listed{Key: k, Object: obj, NamespaceUID: ns.uid}
	if name != "" {
		l.Record = &v1alpha1.CrashGroup{ObjectMeta: metav1.ObjectMeta{Namespace: ns.name, Name: name, UID: groupUID(k)}}
	}
	return l, false
}
