// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
)

// batch is the number of keys of crashes that are in memory at the same time.
const batch = 1000

// History contains the crashes of a namespace that have been counted. It is not safe for concurrent
// use.
type History struct {
	// ClusterUID is the UID of the cluster with the namespace. It is empty if nothing is stored.
	ClusterUID string

	key    Key // Number is 0 if nothing is stored
	saved  time.Time
	groups crashgroup.Set
	// others contains the IDs that do not count: of dumps in the directory of the namespace that
	// belong to an earlier one with the same name, or to an unknown one, and of records
	// without a group. It also contains those of counted crashes with a core that was still
	// expected. The values are the names of their series, or "" if that is unknown; see SeriesOf.
	others map[string]string
	// newErrors contains the IDs of the records with status.newError.
	newErrors map[string]bool
	// inherited contains the sorted UIDs of the earlier namespaces whose crashes count; see
	// Inherit.
	inherited []string
	// irregular is the time of the last record that readers could have missed; see noteIrregular.
	irregular time.Time
}

// Load reads the history of a namespace. It is empty if nothing is stored. If it is being replaced,
// Load returns ErrChanged.
func Load(ctx context.Context, b storage.Bucket, namespace, uid string) (*History, error) {
	last, err := latest(ctx, b, namespace, uid)
	if err != nil {
		return nil, err
	}
	return Read(ctx, b, namespace, uid, last)
}

// latest returns the object with the current history of a namespace. Its key is empty if there is
// none.
func latest(ctx context.Context, b storage.Bucket, namespace, uid string) (last storage.Object, err error) {
	for obj, err := range b.List(ctx, Key{Namespace: namespace, NamespaceUID: uid}.dir(), "") {
		if err != nil {
			return storage.Object{}, storage.ListError(err)
		}
		if _, ok := ParseKey(obj.Key); ok {
			last = obj
		}
	}
	return last, ctx.Err() // the list may be incomplete
}

// Read reads the history from an object that a list of the bucket contains, the last one of the
// namespace. Without a key, the history is empty.
func Read(ctx context.Context, b storage.Bucket, namespace, uid string, last storage.Object) (*History, error) {
	h := &History{key: Key{Namespace: namespace, NamespaceUID: uid}, others: map[string]string{}, newErrors: map[string]bool{}}
	if last.Key == "" {
		return h, nil
	}
	data, err := storage.ReadListed(ctx, b, last, maxSize+1)
	if err != nil {
		return nil, changed(err)
	}
	o, err := decode(data)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", last.Key, err)
	}
	h.key, _ = ParseKey(last.Key)
	h.saved = last.LastModified
	h.ClusterUID = o.ClusterUID
	h.irregular = o.Irregular
	h.inherited = strings.Fields(o.Inherited)
	h.groups.Grow(o.crashes())
	for _, g := range o.Groups {
		h.groups.AddGroup(g)
	}
	h.others = o.others()
	h.newErrors = o.newErrors()
	return h, nil
}

// changed converts the ErrNotFound of an object that was listed to ErrChanged.
func changed(err error) error {
	if errors.Is(err, storage.ErrNotFound) {
		return fmt.Errorf("%w since it was listed: %v", storage.ErrChanged, err)
	}
	return err
}

// Contains reports whether the history counts the crash, or contains that it does not count.
func (h *History) Contains(id string) bool {
	_, isOther := h.others[id]
	return isOther || h.groups.Contains(id)
}

// CountFrom returns the number of IDs that do not sort before first.
func (h *History) CountFrom(first string) (n int) {
	for _, g := range h.groups.Groups() {
		i, _ := slices.BinarySearch(g.Crashes, first)
		n += len(g.Crashes) - i
	}
	for id := range h.others {
		if id >= first {
			n++
		}
	}
	return n
}

// Add counts the crashes that the history does not contain. all contains an object for each crash:
// that of its dump if there is one, and otherwise the last one that the node has written. Add skips
// damaged records, those of other namespaces, and those for which ready returns false. It returns
// the number of IDs that are new in the history.
//
// If a crash has been deleted, Add returns ErrChanged after it has counted the others. Another
// program may have added the crash to a newer history.
func (h *History) Add(ctx context.Context, from *storage.Crashes, all iter.Seq[storage.Object], ready func(storage.ListedCrash) bool) (added int, err error) {
	var deleted error
	var unknown []storage.Object
	read := func() error {
		for l, err := range from.ReadAll(ctx, unknown) {
			if err != nil {
				return err
			}
			if errors.Is(l.Err, storage.ErrNotFound) {
				deleted = changed(l.Err)
			} else if l.Record != nil && ready(l) {
				h.add(l)
				added++
			}
		}
		unknown = unknown[:0]
		return nil
	}
	for obj := range all {
		if k, _ := storage.ParseRecordKey(obj.Key); h.Contains(k.ID) {
			continue
		}
		if unknown = append(unknown, obj); len(unknown) == batch {
			if err := read(); err != nil {
				return added, err
			}
		}
	}
	if err := read(); err != nil {
		return added, err
	}
	return added, deleted
}

func (h *History) add(l storage.ListedCrash) {
	h.noteIrregular(l)
	id := strings.Clone(l.Key.ID) // does not keep the whole key in memory
	switch {
	case l.NamespaceUID != h.key.NamespaceUID:
		h.others[id] = noSeries
	case l.Record.Spec.Process.HasGroup():
		h.groups.Add(id, l.Record)
	default:
		h.others[id] = seriesName(l.Record)
	}
	if l.Record.Status.NewError {
		h.newErrors[id] = true
	}
	if l.Record.Status.Core.State == v1alpha1.CorePending {
		h.others[id] = noSeries
	}
}
