// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package journal

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"example.io/coredump/pkg/storage"
)

// maxJournals limits the journals that a check reads at the same time, and maxReads the concurrent
// requests for the records in each of them. The first check reads the journals of all nodes.
const maxJournals, maxReads = 32, 8

// position is the part of a journal that an Index has read.
type position struct{ etag, lastKey string }

// check adds the new records in the journals to the parts. Unless now is true, it does so only once
// in an interval.
func (x *Index) check(ctx context.Context, now bool) error {
	select {
	case x.checking <- struct{}{}:
		defer func() { <-x.checking }()
	case <-ctx.Done():
		return ctx.Err()
	}
	if !now && x.UntilCheck() > 0 {
		return nil
	}
	journals, err := list(ctx, x.store)
	if err != nil {
		return err
	}
	read := make([]position, len(journals))
	var reads errgroup.Group
	reads.SetLimit(maxJournals)
	for i, obj := range journals {
		if read[i] = x.positions[obj.Key]; read[i].etag != obj.ETag {
			reads.Go(func() error { return x.read(ctx, obj, &read[i]) })
		}
	}
	// One journal must not delay the others. The next check reads it again.
	_ = reads.Wait()
	positions := map[string]position{}
	for i, obj := range journals {
		positions[obj.Key] = read[i]
		delete(x.positions, obj.Key)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if len(x.positions) > 0 {
		x.cleared = time.Now()
	}
	x.positions = positions
	if ctx.Err() == nil {
		x.checked = time.Now()
	}
	return ctx.Err()
}

// read adds the records of a journal after a position, and advances the position. Nodes can write
// any text, so a record counts only if the store confirms it.
func (x *Index) read(ctx context.Context, journal storage.Object, pos *position) error {
	data, err := storage.ReadObject(ctx, x.store, journal.Key, "", maxKeys*storage.MaxKeySize)
	if err != nil {
		return err
	}
	keys := strings.Fields(string(data))
	keys = keys[max(slices.Index(keys, pos.lastKey)+1, len(keys)-maxKeys):]
	records := make([]storage.Object, len(keys))
	var stats errgroup.Group
	stats.SetLimit(maxReads)
	for i, key := range keys {
		if !x.needs(key) {
			continue
		}
		stats.Go(func() error {
			obj, err := x.store.Stat(ctx, key)
			if err == nil {
				records[i] = obj
			} else if !errors.Is(err, storage.ErrNotFound) {
				return err
			}
			return nil
		})
	}
	// The records are added together, because a stored core looks deleted without the record of its
	// dump.
	if err := stats.Wait(); err != nil {
		return err
	}
	x.add(records)
	pos.etag = journal.ETag
	if len(keys) > 0 {
		pos.lastKey = strings.Clone(keys[len(keys)-1])
	}
	return nil
}

// needs reports whether a key is that of a record in a part.
func (x *Index) needs(key string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	for p := range x.parts {
		if p.contains(key) {
			return true
		}
	}
	return false
}

// add adds records to the parts that contain them.
func (x *Index) add(records []storage.Object) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, p := range x.parts {
		added := map[string]int{}
		for _, obj := range records {
			if !p.contains(obj.Key) {
				continue
			}
			if p.memory.Grow(addedMemory) != nil {
				p.outdate()
				break
			}
			obj.Key = strings.Clone(obj.Key) // it refers to the whole journal
			p.added[obj.Key] = addedRecord{obj, time.Now()}
			k, _ := storage.ParseRecordKey(obj.Key)
			added[k.Namespace]++
		}
		if v := p.view.Load(); v != nil && len(added) > 0 {
			for namespace, n := range v.version.Added {
				added[namespace] += n
			}
			p.publish(v.listing, Version{v.version.Listing, added})
		}
	}
}
