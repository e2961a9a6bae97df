// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// Remains describes the data that can belong to the tenant of a UID, and that stays after the
// erasure of all Requested UIDs. pending is the number of its cores that wait on nodes; see Batch.
func (n *NamespaceData) Remains(uid string, pending int) (left []string) {
	if dumps := n.Dumps(""); dumps > 0 {
		left = append(left, fmt.Sprintf("dumps or cores without a UID below %s/ (%d)", n.Name, dumps))
	}
	for _, other := range n.linked(uid) {
		if n.has(other) && !slices.Contains(n.Requested, other) {
			left = append(left, fmt.Sprintf("%s/%s, which a restore has linked to it", n.Name, other))
		}
	}
	if pending > 0 {
		left = append(left, fmt.Sprintf("cores that wait on nodes (%d)", pending))
	}
	return left
}

// OtherUIDs returns the sorted UIDs that have objects, and are not Requested. They can be other
// tenants'.
func (n *NamespaceData) OtherUIDs() []string {
	uids := slices.AppendSeq(slices.Collect(maps.Keys(n.dumps)), maps.Keys(n.dirs))
	slices.Sort(uids)
	return slices.DeleteFunc(slices.Compact(uids), func(uid string) bool { return uid == "" || slices.Contains(n.Requested, uid) })
}

// Batch contains objects that can be removed together.
type Batch struct {
	Keys []string
	// Pending contains the names of the crashes among them for which a node can still upload a
	// core.
	Pending []string
}

// Batches yields all objects of a UID in the order in which they must be removed. The record of a
// dump follows its other objects, because a repeated run finds their UID only in the record.
// The caller can remove each batch before it takes the next.
func (n *NamespaceData) Batches(ctx context.Context, uid string) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		uploaded := map[string]bool{} // the IDs of the crashes with a dump
		for dumps := range slices.Chunk(n.dumps[uid], batch) {
			var others, records Batch
			for _, d := range dumps {
				uploaded[d.ID] = true
				others.Keys = append(others.Keys, d.keys().others...)
				records.Keys = append(records.Keys, d.recordKey())
			}
			if len(others.Keys) > 0 && !yield(others, nil) || !yield(records, nil) {
				return
			}
		}
		for _, dir := range n.dirs[uid] {
			for b, err := range n.batchesIn(ctx, dir, uploaded) {
				if !yield(b, err) || err != nil {
					return
				}
			}
		}
	}
}

// batchesIn is Batches for a directory below uidPrefixes.
func (n *NamespaceData) batchesIn(ctx context.Context, dir string, uploaded map[string]bool) iter.Seq2[Batch, error] {
	return func(yield func(Batch, error) bool) {
		var b Batch
		var unknown []storage.Object // the records in b without a dump or a core record
		flush := func() bool {
			var err error
			b.Pending, err = n.pending(ctx, unknown)
			more := yield(b, err) && err == nil
			b, unknown = Batch{}, nil
			return more
		}
		lastCore := "" // a core record precedes the first record of its crash
		for obj, err := range n.objects(ctx, dir) {
			if err != nil {
				yield(Batch{}, err)
				return
			}
			if k, isCore, ok := storage.ParseCrashKey(obj.Key); isCore {
				lastCore = k.ID
			} else if ok && k.ID != lastCore && !uploaded[k.ID] {
				unknown = append(unknown, obj)
			}
			if b.Keys = append(b.Keys, obj.Key); len(b.Keys) == batch && !flush() {
				return
			}
		}
		if err := ctx.Err(); err != nil { // the list may be incomplete
			yield(Batch{}, err)
		} else if len(b.Keys) > 0 {
			flush()
		}
	}
}

// pending returns the names of the crashes with a record that still expects the core.
func (n *NamespaceData) pending(ctx context.Context, records []storage.Object) (names []string, _ error) {
	for l, err := range storage.NewCrashes(n.bucket).ReadAll(ctx, records) {
		if err != nil {
			return nil, err
		}
		if l.Record != nil && l.Record.Status.Core.State == v1alpha1.CorePending {
			names = append(names, l.Record.Name)
		}
	}
	return names, nil
}
