// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

// releasedIDs is the number of IDs that fit into a history of release 5eb836a2.
const releasedIDs = 1_000_000

// releasedHistory is the format of that release, which all later ones must read.
type releasedHistory struct {
	Version    int                 `json:"version"`
	Complete   time.Time           `json:"complete,omitzero"`
	ClusterUID string              `json:"clusterUID"`
	Groups     []*crashgroup.Group `json:"groups"`
	// NewErrors is from release 0.3.0. It is empty for the pace of earlier ones.
	NewErrors string `json:"newErrors,omitempty"`
}

// past describes a history.
type past struct {
	// saved is the time of the object. It counts the records that were written until counted.
	saved, counted time.Time
	// firstID is the index in the schedule from which it contains IDs, besides index 0.
	firstID int
}

// putPast stores the dumps and the history of a namespace, without computing each record. It sets
// the clock to p.saved.
func (b *Bucket) putPast(ctx context.Context, l *loops, p past) error {
	var set crashgroup.Set
	ids := map[string][]string{} // by workload
	for _, k := range b.dumps(l) {
		c, err := b.putDump(ctx, l, k)
		if err != nil {
			return err
		}
		set.Add(k.ID, c)
		ids[c.Workload()] = append(ids[c.Workload()], k.ID)
	}
	records := make([][]record, l.Workloads)
	for pod := range l.pods() {
		written := l.written(pod, p.counted)
		for i := range written {
			if i == 0 || i >= p.firstID {
				records[pod/l.Replicas] = append(records[pod/l.Replicas], l.record(pod, i))
			}
		}
		l.count(&set, pod, written)
	}
	for workload, all := range records {
		slices.Sort(all)
		name := l.workload(workload)
		for _, r := range all {
			ids[name] = append(ids[name], l.id(r))
		}
	}
	h := releasedHistory{Version: 1, ClusterUID: l.clusterUID, Groups: set.Groups()}
	for _, g := range h.Groups {
		g.Crashes = ids[g.Spec.Workload]
	}
	var newErrors []string
	for _, r := range l.records {
		if l.schedule[r.index()].newError && !l.storedAt(r).After(p.counted) {
			newErrors = append(newErrors, l.id(r))
		}
	}
	h.NewErrors = strings.Join(newErrors, " ")
	if l.Interval == BackOff { // only namespaces with many records have this field
		h.Complete = p.counted.Add(min(history.Overlap, p.saved.Sub(p.counted)))
	}
	data, err := json.Marshal(h)
	if err != nil {
		return err
	}
	b.clock.Store(p.saved.Unix())
	key := history.Key{Namespace: l.Name, NamespaceUID: l.UID, Number: 1}
	_, err = b.Put(ctx, key.String(), bytes.NewReader(data), storage.PutOptions{})
	return err
}

// count adds the crashes of a pod to a set: its last record, and before that one with the crashes
// of each day. The IDs in the set have no meaning.
func (l *loops) count(set *crashgroup.Set, pod int, written schedule) {
	if len(written) == 0 {
		return
	}
	newest := len(written) - 1
	set.Add(fmt.Sprint(pod), l.crash(l.record(pod, newest)))
	c := l.crash(l.record(pod, 0))
	for first := 0; first < written[newest].first; {
		at := l.crashTime(pod, first)
		restOfDay := at.Truncate(Day).Add(Day - time.Second).Sub(at)
		last := min(first+int(restOfDay/l.Interval), written[newest].first-1)
		c.Spec.Process.Time = metav1.NewTime(at)
		c.Status.Repeats = l.repeats(pod, first, last)
		set.Add(fmt.Sprint(pod, first), c)
		first = last + 1
	}
}
