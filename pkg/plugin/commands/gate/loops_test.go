// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"io"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/node/publish/pace"
	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/storage"
	storedhistory "example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/test/required"
)

// loops is a random history with crash loops, which the real rules of the node and of gc store.
type loops struct {
	*history
	random     *rand.Rand
	rolledBack bool
	uploads    []upload
	// truth contains the times of the crashes of the current version, by group.
	truth map[string][]time.Time
}

type upload struct {
	at     time.Time
	record v1alpha1.PodCrash
}

func newLoops(random *rand.Rand) *loops {
	l := &loops{history: newHistory(oneOf(random, deployment, statefulSet, argo)), random: random, truth: map[string][]time.Time{}}
	age := oneOf(random, 2*hour, 8*hour, 20*hour, 50*hour)
	if l.rolledBack = random.IntN(3) == 0; l.rolledBack {
		l.version("v2", 60*day, 1, 3).version("v1", age+5*hour, 2)
		l.loop(l.deletedPod("v2", 20*day), "parse", age+20*hour, age+5*hour)
	} else {
		l.version("v1", 60*day, 1).version("v2", age, 2)
	}
	l.loop(l.deletedPod("v1", age+5*hour), "parse", age+5*hour, age)
	l.runs("v2", 3, age)
	for _, p := range append(slices.Clone(l.pods), l.deletedPod("v2", age+minute)) {
		for _, function := range []string{"parse", "render"} {
			if random.IntN(2) == 0 {
				l.loop(p, function, age, 0)
			}
		}
	}
	slices.SortStableFunc(l.uploads, func(a, b upload) int { return a.at.Compare(b.at) })
	return l
}

func (l *loops) deletedPod(version string, age time.Duration) *pod {
	p := l.newPod(version)
	p.started = l.now.Add(-age)
	return p
}

// loop lets a pod crash for a part of the time between two ages.
func (l *loops) loop(p *pod, function string, from, to time.Duration) {
	first := to + time.Duration(l.random.Int64N(int64(from-to))).Truncate(time.Second)
	last := max(to, first-oneOf(l.random, 0, 20*minute, 4*hour, 12*hour))
	endsContainer := l.random.IntN(2) == 0
	var node pace.Loop
	var waiting []time.Time
	flush := func(now time.Time) {
		if len(waiting) == 0 || node.Due().After(now) {
			return
		}
		at := duration.Later(node.Due(), waiting[len(waiting)-1])
		r := l.record(p, function, waiting...)
		delay := node.Recorded(at)
		r.Status.RepeatDelaySeconds = int32(delay.Seconds())
		if delay > pace.MinDelay {
			r.Status.RepeatsDueTime = new(metav1.NewTime(at.Add(delay)))
		}
		l.uploads = append(l.uploads, upload{at, r})
		waiting = nil
	}
	group := crashgroup.Name(new(l.record(p, function, l.now)))
	for _, age := range every(oneOf(l.random, minute, 5*minute, 12*minute, hour), first, last) {
		at := l.now.Add(-age)
		flush(at)
		node.Crashed(at)
		if keepsCore := l.random.IntN(20) == 0; keepsCore {
			r := l.record(p, function, at)
			r.Status.Core.State = v1alpha1.CorePending
			l.uploads = append(l.uploads, upload{at, r})
		} else {
			waiting = append(waiting, at)
			flush(at)
		}
		if p.version == "v2" {
			l.truth[group] = append(l.truth[group], at)
		}
		if endsContainer {
			p.crashed = duration.Later(p.crashed, at)
		}
	}
	flush(l.now)
}

// observe stores the records, runs gc with --max-records-per-group, and reads the bucket.
func (l *loops) observe(t *testing.T, maxRecords int) (o observation) {
	synctest.Test(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		for i, u := range l.uploads {
			time.Sleep(time.Until(u.at))
			r := &u.record
			r.Spec.NamespaceUID = "shop-1"
			r.Spec.ClusterUID = "here"
			id := storage.NewID(r.Spec.Process.Time.Time, r.Name)
			k := storage.CrashKey{Namespace: "shop", Owner: "shop-1", ID: id, PodHash: storage.HashPod(r.Spec.PodName)}
			required.NoError(t, storage.NewCrashes(b).Put(t.Context(), k, r))
			if i == len(l.uploads)/2 {
				l.gc(t, b, maxRecords)
			}
		}
		time.Sleep(time.Until(l.now))
		l.gc(t, b, maxRecords)
		o = l.read(t, b)
	})
	return o
}

func (l *loops) gc(t *testing.T, b storage.Bucket, maxRecords int) {
	p := retention.Policy{MaxRecordsPerGroup: maxRecords, MaxCrashAge: 365 * day, MaxCountedAge: 30 * day}
	cluster := &retention.Cluster{UID: "here", Namespaces: map[string]retention.Namespace{"shop": {UID: "shop-1", Created: l.created}}}
	inv, err := retention.Scan(t.Context(), b)
	required.NoError(t, err)
	limits := storedhistory.Limits{Now: time.Now(), MaxAge: p.MaxCrashAge}
	sweep := retention.Sweep{Bucket: b, Cluster: cluster, Policy: p, Limits: limits, Result: &retention.Result{}}
	sweep.Begin(t.Context(), inv, p.Plan(inv, cluster, time.Now())) // there are no dumps
	_, records, err := sweep.Run(t.Context())
	required.NoError(t, err)
	_, err = records.Execute(t.Context(), b)
	required.NoError(t, err)
}

func (l *loops) read(t *testing.T, b storage.Bucket) (o observation) {
	for obj, err := range b.List(t.Context(), storage.CrashesPrefix, "") {
		required.NoError(t, err)
		body, err := b.Open(t.Context(), obj.Key, "", 0, -1)
		required.NoError(t, err)
		data, err := io.ReadAll(body)
		required.NoError(t, err)
		required.NoError(t, body.Close())
		k, _, _ := storage.ParseCrashKey(obj.Key)
		r, err := storage.DecodeCrash(k, data, obj.LastModified)
		required.NoError(t, err)
		if key, value := l.label("v2"); r.Labels[key] == value {
			o.crashes = append(o.crashes, *r)
		}
	}
	counted, err := storedhistory.NewReader(storage.NewDumps(b)).Groups(t.Context(), "shop", "shop-1")
	required.NoError(t, err)
	o.groups = served(counted, l.now.Add(-41*day), l.now)
	return o
}
