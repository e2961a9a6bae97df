// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/storage/storagetest"
)

// DumpWorkload is a Deployment that has had three segmentation faults with a dump. The oldest dump
// has exceeded the age of a Month since the last run of gc.
const DumpWorkload = "service00"

var dumpAges = []time.Duration{Month + gcInterval/2, 10 * Day, 2 * Day}

// Advance moves the clock forward. The records until then appear, and the node of each pod writes
// its journal. Calls must not overlap.
func (b *Bucket) Advance(ctx context.Context, to time.Time) error {
	before := time.Unix(b.clock.Swap(to.Unix()), 0)
	for _, l := range b.all {
		for pod := range l.pods() {
			n := len(l.written(pod, to))
			if n == len(l.written(pod, before)) {
				continue
			}
			name := strings.Map(func(digit rune) rune { return digit - '0' + 'A' }, fmt.Sprintf("%013d%013d", l.number, pod))
			keys := strings.NewReader(l.key(l.record(pod, n-1)) + "\n")
			if _, err := b.Put(ctx, journal.Prefix+name, keys, storage.PutOptions{}); err != nil {
				return err
			}
		}
	}
	return nil
}

// dumps returns the dumps of a namespace, the oldest first.
func (b *Bucket) dumps(l *loops) (keys []storage.Key) {
	if !l.Dumps {
		return nil
	}
	for _, age := range dumpAges {
		id := storage.NewID(b.end.Add(-age), l.Name)
		keys = append(keys, storage.Key{Namespace: l.Name, Pod: DumpWorkload + "-5d8f7c9b4-x7k2p", Container: "app", ID: id})
	}
	return keys
}

// putDump stores a dump and the two records of its crash, and returns the last one. It sets the
// clock to the time of the crash.
func (b *Bucket) putDump(ctx context.Context, l *loops, k storage.Key) (*v1alpha1.PodCrash, error) {
	b.clock.Store(k.Time().Unix())
	d := storagetest.Record(k, 0)
	d.Spec.ClusterUID = l.clusterUID
	d.Spec.NamespaceUID = l.UID
	c := d.PodCrash()
	c.Status.RepeatDelaySeconds = 120
	c.Status.Core.State = v1alpha1.CorePending
	key := storage.CrashKey{Namespace: l.Name, Owner: l.UID, ID: k.ID, PodHash: storage.HashPod(k.Pod)}
	dumps := storage.NewDumps(b)
	body := storage.Body{Reader: strings.NewReader("core"), Codec: storage.CodecZstd}
	err := errors.Join(dumps.Crashes().Put(ctx, key, c),
		dumps.Commit(ctx, k, body, func(storage.Object) (*v1alpha1.CoreDump, error) { return d, nil }))
	c.Status.Core.State = v1alpha1.CoreStored
	return c, errors.Join(err, dumps.Crashes().PutCore(ctx, key, c))
}

// NewBug stores the first crash of Healthy in the first namespace, as a node does.
func (b *Bucket) NewBug(ctx context.Context, at time.Time) error {
	l := b.all[slices.IndexFunc(b.all, func(l *loops) bool { return l.number == 0 })]
	c := l.crash(l.record(0, 0))
	key := storage.CrashKey{Namespace: l.Name, Owner: l.UID, ID: storage.NewID(at, Healthy), PodHash: storage.HashPod(Healthy)}
	c.Name = Healthy + ".app." + key.ID
	c.Labels = podLabels(Healthy, revision(l.Workloads))
	c.Spec.PodName = Healthy
	c.Spec.Owner.Name = Healthy + "-" + revision(l.Workloads)
	c.Spec.Process.Time.Time = at
	return storage.NewCrashes(journal.NewWriter(b)).Put(ctx, key, c)
}
