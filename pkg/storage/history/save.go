// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package history

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
)

// rememberTime is the time after a crash for which its ID stays in the history. A node may repeat
// the upload of an old crash.
const rememberTime = 60 * 24 * time.Hour

// ThinnedRememberTime replaces rememberTime with Limits.Thinned, except for the newest rareCrashes
// of each group.
const ThinnedRememberTime = 10 * 24 * time.Hour

const rareCrashes = 100

// Limits determines what Save keeps.
type Limits struct {
	// Now is zero if the time is unknown. Save then removes nothing by age. Otherwise, it removes
	// only what was too old when the history was saved last, because the clock can be wrong for a
	// while.
	Now time.Time
	// MaxAge is the time for which a group is kept after its last crash. 0 means no limit.
	MaxAge time.Duration
	// MaxCrashes is the number of IDs above which Save removes those of the oldest crashes that are
	// not stored. The counts do not change. 0 means no limit.
	MaxCrashes int
	// Thinned is true if gc removes most records of large groups early. Save then also removes
	// their IDs early; see ThinnedRememberTime.
	Thinned bool
	// Stored reports whether the bucket contains a crash or its dump. Save keeps their IDs and
	// groups, because they would be counted again.
	Stored func(id string) bool
	// Complete is a time at which the history contained all stored crash records, except for those
	// of the Overlap before it. Readers do not list the older ones. It is zero if there is none.
	Complete time.Time
}

// Save stores the history with at most crashgroup.MaxGroups groups, and deletes the objects that it
// replaces. If another program has saved a newer one, Save returns ErrChanged. It is then unknown
// what the current history contains. h must not be used after Save.
func (h *History) Save(ctx context.Context, b storage.Bucket, clusterUID string, limits Limits) error {
	if h.saved.Before(limits.Now) {
		limits.Now = h.saved
	}
	o := object{Version: formatVersion, ClusterUID: clusterUID, Groups: limits.apply(crashgroup.Limit(h.groups.Groups(), crashgroup.MaxGroups))}
	o.Inherited = strings.Join(h.inherited, " ")
	if limits.Complete.Sub(h.irregular) > distrustTime {
		o.Complete = limits.Complete.UTC().Truncate(time.Second)
	} else {
		o.Irregular = h.irregular.UTC()
	}
	for id := range h.others {
		if limits.Stored == nil || limits.Stored(id) {
			o.Others = append(o.Others, id)
		}
	}
	h.groups = crashgroup.Set{} // frees memory for the JSON
	slices.Sort(o.Others)
	o.setSeries(h.others)
	o.setNewErrors(h.newErrors, limits.Stored)
	h.others = nil
	limits.forgetOldest(&o)
	previous := h.key.Number
	h.key.Number++
	if len(o.Groups)+len(o.Others) > 0 {
		if err := h.put(ctx, b, &o); err != nil {
			return err
		}
	} else if previous == 0 {
		return nil
	}
	return h.deleteReplaced(ctx, b)
}

func (h *History) put(ctx context.Context, b storage.Bucket, o *object) error {
	data, err := o.encode()
	if err != nil {
		return err
	}
	_, err = b.Put(ctx, h.key.String(), bytes.NewReader(data),
		storage.PutOptions{IfAbsent: true, MaxSize: int64(len(data)), ContentType: "application/json"})
	if errors.Is(err, storage.ErrExists) {
		return fmt.Errorf("%w: another program has written %s", storage.ErrChanged, h.key)
	}
	return err
}

// deleteReplaced deletes the objects with lower numbers.
func (h *History) deleteReplaced(ctx context.Context, b storage.Bucket) error {
	var replaced []string
	for obj, err := range b.List(ctx, h.key.dir(), "") {
		if err != nil {
			return storage.ListError(err)
		}
		k, ok := ParseKey(obj.Key)
		if ok && k.Number > h.key.Number {
			return fmt.Errorf("%w: another program has written %s", storage.ErrChanged, k)
		}
		if ok && k.Number < h.key.Number {
			replaced = append(replaced, obj.Key)
		}
	}
	if err := ctx.Err(); err != nil || len(replaced) == 0 {
		return err
	}
	_, err := b.Delete(ctx, replaced...)
	return err
}

// apply removes old groups, and the IDs of crashes that are no longer needed.
func (l Limits) apply(groups []*crashgroup.Group) []*crashgroup.Group {
	if l.Now.IsZero() {
		return groups
	}
	remember := rememberTime
	if l.MaxAge > 0 {
		remember = min(remember, l.MaxAge)
	}
	// IDs begin with the time of the crash. If it is in the future, the clock of the node was
	// wrong.
	oldest := idOf(l.Now.Add(-remember))
	latest := idOf(l.Now)
	oldestThinned := idOf(l.Now.Add(-ThinnedRememberTime))
	return slices.DeleteFunc(groups, func(g *crashgroup.Group) bool {
		oldest := oldest
		if n := len(g.Crashes); l.Thinned && n > rareCrashes {
			oldest = max(oldest, min(oldestThinned, g.Crashes[n-rareCrashes]))
		}
		g.Crashes = slices.DeleteFunc(g.Crashes, func(id string) bool { return (id < oldest || id > latest) && !l.Stored(id) })
		return len(g.Crashes) == 0 && l.MaxAge > 0 && l.Now.Sub(g.Status.LastTime.Time) > l.MaxAge
	})
}

// forgetOldest enforces MaxCrashes. The removed IDs only prevent that a repeated upload is counted
// again, which is least likely for old crashes.
func (l Limits) forgetOldest(o *object) {
	all := o.crashes() + len(o.Others)
	if l.MaxCrashes == 0 || all <= l.MaxCrashes {
		return
	}
	deleted := make([]string, 0, all)
	for _, g := range o.Groups {
		deleted = append(deleted, g.Crashes...)
	}
	deleted = slices.DeleteFunc(deleted, l.Stored)
	if len(deleted) == 0 {
		return
	}
	slices.Sort(deleted)
	last := deleted[min(all-l.MaxCrashes, len(deleted))-1]
	for _, g := range o.Groups {
		g.Crashes = slices.DeleteFunc(g.Crashes, func(id string) bool { return id <= last && !l.Stored(id) })
	}
}

// idOf returns the part of an ID that contains the time.
func idOf(t time.Time) string {
	id, _, _ := strings.Cut(storage.NewID(t), "-")
	return id
}
