// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"fmt"
	"iter"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// loop is a bucket with the crash loop of a container, and an API server that keeps running.
type loop struct {
	storagetest.Memory
	t       *testing.T
	reader  *history.Reader
	crashes int64
	listed  int // keys of crash records that lists have yielded
}

// newLoop returns a loop of two days that gc has counted.
func newLoop(t *testing.T) *loop {
	l := &loop{t: t}
	l.reader = history.NewReader(storage.NewDumps(l))
	l.run(2 * day)
	l.collect()
	l.expect("at the beginning")
	return l
}

func (l *loop) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		for obj, err := range l.Memory.List(ctx, prefix, after) {
			if strings.HasPrefix(obj.Key, storage.CrashesPrefix) {
				l.listed++
			}
			if !yield(obj, err) {
				return
			}
		}
	}
}

// run stores 40 records an hour.
func (l *loop) run(d time.Duration) {
	for range d / (90 * time.Second) {
		l.store(l, 0, func(*v1alpha1.PodCrashStatus) {})
		time.Sleep(90 * time.Second)
	}
}

// store stores the record of a crash with an age.
func (l *loop) store(b storage.Bucket, age time.Duration, change func(*v1alpha1.PodCrashStatus)) {
	at := time.Now().Add(-age)
	c := &v1alpha1.PodCrash{
		Spec: v1alpha1.CoreDumpSpec{PodName: "web-0", ContainerName: "app", NamespaceUID: "shop-1", ClusterUID: "here",
			Process: v1alpha1.Process{Executable: "/app/server", SignalName: "SIGSEGV", Time: metav1.NewTime(at)}},
		Status: v1alpha1.PodCrashStatus{Core: v1alpha1.CoreStatus{State: v1alpha1.CoreMissing}, RepeatDelaySeconds: 115},
	}
	change(&c.Status)
	l.crashes++
	k := storage.CrashKey{Namespace: "shop", Owner: "shop-1", ID: storage.NewID(at, fmt.Sprint(l.crashes)), PodHash: storage.HashPod("web-0")}
	required.NoError(l.t, storage.NewCrashes(b).Put(l.t.Context(), k, c))
}

func (l *loop) collect() {
	cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"shop": {UID: "shop-1"}}}
	_, err := collect(l.t.Context(), l, Policy{MaxCrashAge: 365 * day, MaxCountedAge: 30 * day}, cluster)
	required.NoError(l.t, err)
}

// expect checks the count of the running server and of a new one. It returns the number of keys
// that the running one has listed.
func (l *loop) expect(when string) (listed int) {
	l.t.Helper()
	if got := counted(l.t, l, "shop", "shop-1"); got != l.crashes {
		l.t.Errorf("%s: a new server counts %d crashes, want %d", when, got, l.crashes)
	}
	l.listed = 0
	groups, err := l.reader.Groups(l.t.Context(), "shop", "shop-1")
	required.NoError(l.t, err)
	if got := groups[0].Status.Count; got != l.crashes {
		l.t.Errorf("%s: the running server counts %d crashes, want %d", when, got, l.crashes)
	}
	listed = l.listed
	polled, err := l.reader.Poll(l.t.Context(), "shop", "shop-1")
	required.NoError(l.t, err)
	groups, err = polled.Groups(l.t.Context(), "")
	required.NoError(l.t, err)
	if got := groups[0].Status.Count; got != l.crashes {
		l.t.Errorf("%s: a watch counts %d crashes, want %d", when, got, l.crashes)
	}
	return listed
}

// A watch polls each namespace after each crash in the cluster, and only its lists are free.
func TestPollOfLargeNamespaceOnlyLists(t *testing.T) {
	t.Parallel()
	inDecember(t, func(t *testing.T) {
		l := newLoop(t)
		l.run(time.Hour)
		b := &storagetest.Faulty{Bucket: l}
		reader := history.NewReader(storage.NewDumps(b))
		reads := func() int { return b.Count(storagetest.OpOpen) + b.Count(storagetest.OpStat) }
		listed, err := reader.List(t.Context(), "shop", "shop-1")
		required.NoError(t, err)
		before := reads()
		polled, err := reader.Poll(t.Context(), "shop", "shop-1")
		required.NoError(t, err)
		if n := reads() - before; n != 0 {
			t.Errorf("Poll has read %d objects, want none", n)
		}
		if polled.Version() != listed.Version() {
			t.Errorf("Poll returns the version %s, want that of List, %s: they share a cache", polled.Version(), listed.Version())
		}
	})
}

func TestListOfGroupsDoesNotGrowWithOldRecords(t *testing.T) {
	t.Parallel()
	inDecember(t, func(t *testing.T) {
		l := newLoop(t)
		for i := range 3 {
			l.run(day / 2)
			if listed, most := l.expect("before gc"), 14*40; listed > most {
				t.Errorf("run %d: the server lists %d keys, want at most the %d of 14 hours", i, listed, most)
			}
			l.collect()
		}
	})
}

// A list of all groups would otherwise read the keys of all crashes of the cluster.
func TestListOfGroupsOmitsOldRecordsOfOccasionalCrashes(t *testing.T) {
	t.Parallel()
	inDecember(t, func(t *testing.T) {
		l := &loop{t: t}
		l.reader = history.NewReader(storage.NewDumps(l))
		for range history.ManyRecords {
			l.store(l, 0, func(*v1alpha1.PodCrashStatus) {})
			time.Sleep(4 * time.Hour)
		}
		l.collect()
		l.expect("after gc")
		l.store(journal.NewWriter(l), 0, func(*v1alpha1.PodCrashStatus) {})
		if listed := l.expect("after another crash"); listed != 1 {
			t.Errorf("the server lists %d keys, want only that of the new crash", listed)
		}
		l.store(journal.NewWriter(l), day, func(*v1alpha1.PodCrashStatus) {})
		l.expect("after a late record")
	})
}

func TestRecordsBeforeTheHistoryAreCounted(t *testing.T) {
	t.Parallel()
	unchanged := func(*v1alpha1.PodCrashStatus) {}
	for name, prepare := range map[string]func(*loop){
		"a little late": func(l *loop) { l.store(l, history.LateAfter, unchanged) },
		"reported late": func(l *loop) { l.store(journal.NewWriter(l), day, unchanged) },
		"core is pending for hours": func(l *loop) {
			l.run(day / 2)
			l.store(l, 0, func(s *v1alpha1.PodCrashStatus) { s.Core.State = v1alpha1.CorePending })
			l.run(day / 2)
			l.collect()
		},
		"node of release 21d51f4": func(l *loop) {
			released := func(s *v1alpha1.PodCrashStatus) { s.RepeatDelaySeconds = 0 }
			l.run(day / 2)
			l.store(l, 0, released)
			l.run(day / 2)
			l.collect()
			l.store(l, day, released)
		},
		"node with a wrong clock": func(l *loop) {
			l.store(l, 10*day, unchanged)
			l.run(time.Hour)
			l.collect()
			l.store(l, 10*day, unchanged)
		},
	} {
		t.Run(name, func(t *testing.T) {
			inDecember(t, func(t *testing.T) {
				l := newLoop(t)
				prepare(l)
				l.expect("after the record")
				for range 2 {
					l.run(time.Hour)
					time.Sleep(day)
					l.collect()
				}
				if listed := l.expect("two days later"); listed > 0 {
					t.Errorf("two days later, the server still lists %d counted keys, want none", listed)
				}
			})
		})
	}
}
