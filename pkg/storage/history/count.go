// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
)

const (
	// maxAttempts limits how often Listing.Groups begins again because crashes were deleted.
	maxAttempts = 10
	// idsFactor and groupsFactor are the ratios of memory to JSON for the IDs and for the groups of
	// a history, including the copies that the API server makes of groups.
	idsFactor, groupsFactor = 4, 10
	// recordMemory is the memory for a record that is being counted, and groupMemory that for the
	// group that it may begin, in bytes.
	recordMemory, groupMemory = 400, 8 << 10
)

// Groups returns the crash groups of the namespace, sorted by name. Crashes and dumps of earlier
// namespaces with the same name do not count. It returns ErrCorrupt if the history is damaged,
// because the groups would seem to be new. The caller owns the result.
//
// Unless workload is empty, Groups does not read the records of its neighbors (see
// crashgroup.AreNeighbors), so their groups lack the newest crashes.
//
// If a listed object has been deleted, gc may have added the crash to the history meanwhile. Groups
// then lists the namespace again.
func (l *Listing) Groups(ctx context.Context, workload string) ([]*crashgroup.Group, error) {
	for range maxAttempts {
		groups, err := l.count(ctx, workload)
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
func (l *Listing) count(ctx context.Context, workload string) ([]*crashgroup.Group, error) {
	h, err := l.readHistory(ctx)
	if err != nil {
		return nil, err
	}
	uncounted, err := l.uncounted(h, workload)
	if err != nil {
		return nil, err
	}
	if err := l.reader.memory.Wait(ctx, int64(min(len(uncounted), 2*crashgroup.MaxGroups))*groupMemory); err != nil {
		return nil, err
	}
	all := func(storage.ListedCrash) bool { return true }
	if _, err := h.Add(ctx, l.reader.crashes, slices.Values(uncounted), all); err != nil {
		return nil, err
	}
	for obj := range l.crashes {
		if k, ok := storage.ParseKey(obj.Key); ok {
			h.groups.AddDump(k.ID, k.Name())
		}
	}
	return h.groups.Groups(), nil
}

// readHistory reserves the memory for the listed history, and reads it.
func (l *Listing) readHistory(ctx context.Context) (*History, error) {
	size := min(l.history.Size, maxSize)
	if err := l.reader.memory.Wait(ctx, max(idsFactor*size, groupsFactor*min(size, maxGroupsSize))); err != nil {
		return nil, err
	}
	return Read(ctx, l.reader.bucket, l.namespace, l.uid, l.history)
}

// uncounted returns the listed records that are not in h, except those of the neighbors of a
// workload.
func (l *Listing) uncounted(h *History, workload string) (records []storage.Object, err error) {
	var known owners
	if workload != "" {
		known = l.podOwners(h)
	}
	isNeighbor := known.neighborsOf(workload)
	for obj := range l.crashes {
		if id, _ := idAndPod(obj); h.Contains(id) || isNeighbor(obj) {
			continue
		}
		if records = append(records, obj); len(records) == MaxUncounted {
			return nil, errUncounted
		}
		if err := l.reader.memory.Grow(recordMemory); err != nil {
			return nil, err
		}
	}
	return records, nil
}
