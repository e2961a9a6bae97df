// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// collect does the same as the program gc at the current time.
func collect(ctx context.Context, b storage.Bucket, p Policy, cluster *Cluster) (Result, error) {
	inv, err := Scan(ctx, b)
	if err != nil {
		return Result{}, err
	}
	if err := cluster.ReadOrigins(ctx, b, inv); err != nil {
		return Result{}, err
	}
	cluster.UpdateMissing(Policy{GoneNamespaceGrace: time.Hour}, inv, cluster.Missing, time.Now())
	s := &Sweep{Bucket: b, Cluster: cluster, Policy: p, Limits: history.Limits{Now: time.Now(), MaxAge: p.MaxCrashAge}}
	return s.execute(ctx, inv, time.Now())
}

// execute plans and executes all removals at a time, and postpones none.
func (s *Sweep) execute(ctx context.Context, inv *Inventory, at time.Time) (r Result, err error) {
	s.Result = &r
	if err := r.Execute(ctx, s.Bucket, s.Begin(ctx, inv, s.Policy.Plan(inv, s.Cluster, at))); err != nil {
		return r, err
	}
	dumps, records, err := s.Run(ctx)
	if err == nil {
		err = r.Execute(ctx, s.Bucket, dumps)
	}
	if err == nil {
		err = r.Execute(ctx, s.Bucket, records)
	}
	return r, cmp.Or(err, s.Denied)
}

// planRecords returns the plan for the records of an inventory that needs no bucket.
func planRecords(t *testing.T, p Policy, inv *Inventory, at time.Time) *Plan {
	t.Helper()
	s := &Sweep{Policy: p}
	s.Begin(t.Context(), inv, &Plan{Policy: p, Now: at})
	_, plan, err := s.Run(t.Context())
	required.NoError(t, err)
	return plan
}

// inDecember calls the function in a synctest bubble that begins at the given time.
func inDecember(t *testing.T, f func(t *testing.T)) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 12, 1, 0, 0, 0, 0, time.UTC)))
		f(t)
	})
}

// crashNow stores a crash record for a crash at the current time, or only its dump.
func crashNow(t *testing.T, b storage.Bucket, namespace, uid, cluster string, dump bool) {
	t.Helper()
	spec := v1alpha1.CoreDumpSpec{PodName: "web-0", ContainerName: "app", NamespaceUID: uid, ClusterUID: cluster,
		Process: v1alpha1.Process{Executable: "/app/server", SignalName: "SIGSEGV", Time: metav1.Now()}}
	id := storage.NewID(time.Now(), namespace, uid, cluster, fmt.Sprint(dump))
	var err error
	if dump {
		k := storage.Key{Namespace: namespace, Pod: "web-0", Container: "app", ID: id}
		err = storage.NewDumps(b).Commit(t.Context(), k, storage.Body{Reader: strings.NewReader("core")}, func(o storage.Object) (*v1alpha1.CoreDump, error) {
			return &v1alpha1.CoreDump{Spec: spec, Status: v1alpha1.CoreDumpStatus{Size: 4, StoredSize: o.Size, SHA256: strings.Repeat("0", 64)}}, nil
		})
	} else {
		k := storage.CrashKey{Namespace: namespace, Owner: uid, ID: id, PodHash: storage.HashPod("web-0")}
		err = storage.NewCrashes(b).Put(t.Context(), k, &v1alpha1.PodCrash{Spec: spec, Status: v1alpha1.PodCrashStatus{Core: v1alpha1.CoreStatus{State: v1alpha1.CoreMissing}}})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func counted(t *testing.T, b storage.Bucket, namespace, uid string) (n int64) {
	t.Helper()
	groups, err := history.NewReader(storage.NewDumps(b)).Groups(t.Context(), namespace, uid)
	if err != nil {
		t.Error(err)
	}
	for _, g := range groups {
		n += g.Status.Count
	}
	return n
}

// Two clusters share a bucket. Both have a namespace "shop", which one of them deletes and creates
// again.
func TestNamespacesWithEqualNamesHaveSeparateHistories(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		east := &Cluster{UID: "east", Namespaces: map[string]Namespace{"shop": {UID: "e-1", Created: time.Now()}}}
		west := &Cluster{UID: "west", Namespaces: map[string]Namespace{"shop": {UID: "w-1", Created: time.Now()}}}
		p := Policy{MaxAge: 3 * day, MaxCountedAge: 3 * day, GoneNamespaceGrace: 7 * day}
		want := map[string]int64{}
		for i := range 30 {
			if i == 10 {
				east.Namespaces["shop"] = Namespace{UID: "e-2", Created: time.Now()}
			}
			for _, c := range []*Cluster{east, west} {
				uid := c.Namespaces["shop"].UID
				for _, dump := range []bool{false, true} {
					crashNow(t, b, "shop", uid, c.UID, dump)
					want[uid]++
				}
			}
			time.Sleep(day)
			for _, c := range []*Cluster{east, west} {
				if _, err := collect(t.Context(), b, p, c); err != nil {
					t.Fatal(err)
				}
				for _, ns := range []string{east.Namespaces["shop"].UID, west.Namespaces["shop"].UID} {
					if n := counted(t, b, "shop", ns); n != want[ns] {
						t.Errorf("day %d, after gc in %s: %d crashes in %s, want %d", i, c.UID, n, ns, want[ns])
					}
				}
			}
		}
		for o := range b.List(t.Context(), "", "") {
			if strings.Contains(o.Key, "/e-1/") {
				t.Errorf("the deleted namespace left %s", o.Key)
			}
		}
	})
}

// Only the history remembers a crash without a record after its dump. Limits must still apply if
// the history can never be written.
func TestDumpStaysUntilHistoryCountsItsCrash(t *testing.T) {
	for name, tc := range map[string]struct {
		since time.Duration
		err   error
		stays bool
	}{
		"temporary error": {time.Hour, storage.ErrUnavailable, true}, "error for days": {9 * day, storage.ErrUnavailable, false},
		"full store": {time.Hour, storage.ErrRefused, false}, "another program": {time.Hour, storage.ErrExists, true},
	} {
		t.Run(name, func(t *testing.T) {
			inDecember(t, func(t *testing.T) {
				b := &storagetest.Memory{}
				fails := false
				faulty := &storagetest.Faulty{Bucket: b, Before: func(op storagetest.Op, _ string) error {
					if fails && op == storagetest.OpPut {
						return tc.err
					}
					return nil
				}}
				cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"shop": {UID: "s-1"}}}
				run := func() Result {
					result, err := collect(t.Context(), faulty, Policy{MaxAge: time.Minute}, cluster)
					if err != nil {
						t.Error(err)
					}
					return result
				}
				crashNow(t, b, "shop", "s-1", "here", true)
				run()
				time.Sleep(tc.since)
				crashNow(t, b, "shop", "s-1", "here", true)
				time.Sleep(time.Hour)
				fails = true
				if result := run(); (result.Removed[RuleMaxAge].N == 1) != tc.stays {
					t.Errorf("removed %+v, want only the counted dump: %t", result.Removed, tc.stays)
				}
				fails = false
				run()
				if n := counted(t, b, "shop", "s-1"); (n == 2) != tc.stays {
					t.Errorf("%d crashes", n)
				}
			})
		})
	}
}

// The dumps of releases have no crash records. The first run after an update adds them all.
func TestDumpStaysIfFirstRunCannotCountItsCrash(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		faulty := &storagetest.Faulty{Bucket: b, Before: func(op storagetest.Op, key string) error {
			if op == storagetest.OpPut && strings.Contains(key, "/shop/") {
				return storage.ErrUnavailable
			}
			return nil
		}}
		crashNow(t, b, "shop", "s-1", "here", true)
		time.Sleep(day)
		cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"shop": {UID: "s-1"}}}
		for _, bucket := range []storage.Bucket{faulty, b} {
			if _, err := collect(t.Context(), bucket, Policy{MaxAge: time.Hour}, cluster); err != nil {
				t.Error(err)
			}
			if n := counted(t, b, "shop", "s-1"); n != 1 {
				t.Errorf("%d crashes", n)
			}
		}
	})
}

// A damaged history needs an administrator, and an encrypted record its key.
func TestUnreadableObjectStopsOnlyHistoryOfItsNamespace(t *testing.T) {
	for name, damage := range map[string]func(b storage.Bucket) storage.Bucket{
		"damaged history": func(b storage.Bucket) storage.Bucket {
			storagetest.Put(t, b, "_gc/history/a/a-1/0000000001.json", []byte("{"))
			return b
		},
		"record without permission": func(b storage.Bucket) storage.Bucket {
			return &storagetest.Faulty{Bucket: b, Before: func(op storagetest.Op, key string) error {
				if op == storagetest.OpOpen && strings.HasPrefix(key, "_crashes/a/") {
					return storage.ErrDenied
				}
				return nil
			}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			inDecember(t, func(t *testing.T) {
				memory := &storagetest.Memory{}
				b := damage(memory)
				cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"a": {UID: "a-1"}, "b": {UID: "b-1"}, "c": {UID: "c-1"}}}
				for ns := range cluster.Namespaces {
					crashNow(t, memory, ns, ns+"-1", "here", false)
				}
				for range 20 {
					time.Sleep(6 * time.Hour)
					if _, err := collect(t.Context(), b, Policy{}, cluster); err != nil && !errors.Is(err, storage.ErrDenied) {
						t.Error(err)
					}
				}
				for _, ns := range []string{"b", "c"} {
					var updated time.Time
					for o := range b.List(t.Context(), history.Prefix+ns+"/", "") {
						updated = o.LastModified
					}
					if time.Since(updated) > 2*day {
						t.Errorf("the history of namespace %s was updated at %v", ns, updated)
					}
				}
			})
		})
	}
}

// A node can upload a dump again after gc has removed it.
func TestRepeatedUploadIsNotCountedAgain(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		later := &storagetest.Memory{}
		crashNow(t, b, "shop", "s-1", "here", true)
		crashNow(t, later, "shop", "s-1", "here", true)
		cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"shop": {UID: "s-1"}}}
		for i := range 70 {
			time.Sleep(day)
			if i == 50 {
				for o := range later.List(t.Context(), "", "") {
					storagetest.Put(t, b, o.Key, storagetest.Read(t, later, o.Key))
				}
			}
			if _, err := collect(t.Context(), b, Policy{MaxAge: 3 * day, MaxCrashAge: 365 * day}, cluster); err != nil {
				t.Fatal(err)
			}
			if n := counted(t, b, "shop", "s-1"); n != 1 {
				t.Fatalf("day %d: %d crashes", i, n)
			}
		}
	})
}

// gc removes what was too old in the previous run.
func TestHistoryIsForgottenAfterMaxCrashAge(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		crashNow(t, b, "shop", "s-1", "here", true)
		cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"shop": {UID: "s-1"}}}
		for i := range 12 {
			time.Sleep(30 * day)
			if _, err := collect(t.Context(), b, Policy{MaxAge: day, MaxCrashAge: 300 * day}, cluster); err != nil {
				t.Fatal(err)
			}
			if n, want := counted(t, b, "shop", "s-1"), map[bool]int64{true: 1, false: 0}[i < 11]; n != want {
				t.Errorf("after %d days: %d crashes", 30*(i+1), n)
			}
		}
		for o := range b.List(t.Context(), "", "") {
			if o.Key != "_gc/history/here.json" {
				t.Errorf("%s is left", o.Key)
			}
		}
	})
}

// gc runs between two requests of a reader, for each of its requests. It adds crashes to the
// history, and removes their dumps and records.
func TestReaderCountsCrashesThatGCMovesMeanwhile(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		for _, earlier := range []int{0, 1} { // runs of gc
			for request := 1; gcDuringRead(t, earlier, request); request++ {
			}
		}
	})
}

// gcDuringRead runs gc before the request of a reader with the given number. It returns false if
// there are less requests.
func gcDuringRead(t *testing.T, earlier, request int) bool {
	t.Helper()
	b := &storagetest.Memory{}
	p := Policy{MaxAge: day, MaxCountedAge: 3 * day}
	gc := func() {
		if _, err := collect(t.Context(), b, p, &Cluster{UID: "here", Namespaces: map[string]Namespace{"shop": {UID: "s-1"}}}); err != nil {
			t.Error(err)
		}
	}
	for range 5 {
		for _, dump := range []bool{false, true} {
			crashNow(t, b, "shop", "s-1", "here", dump)
		}
		time.Sleep(day)
	}
	for range earlier {
		gc()
	}
	crashNow(t, b, "shop", "s-1", "here", true)
	time.Sleep(2 * day)
	var mu sync.Mutex
	requests := 0
	reader := &storagetest.Faulty{Bucket: b, Before: func(storagetest.Op, string) error {
		mu.Lock()
		defer mu.Unlock()
		if requests++; requests == request {
			gc()
		}
		return nil
	}}
	if n := counted(t, reader, "shop", "s-1"); n != 11 {
		t.Errorf("gc before request %d, after %d runs: %d crashes", request, earlier, n)
	}
	return requests >= request
}

func TestCrashRecordStaysIfHistoryIsDeletedMeanwhile(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"shop": {UID: "s-1"}}}
		crashNow(t, b, "shop", "s-1", "here", false)
		deleted := &storagetest.Faulty{Bucket: b, After: func(op storagetest.Op, key string) error {
			if op != storagetest.OpPut {
				return nil
			}
			_, err := b.Delete(t.Context(), key)
			return err
		}}
		for _, bucket := range []storage.Bucket{b, deleted} { // the first run adds the crash
			time.Sleep(2 * day)
			if result, err := collect(t.Context(), bucket, Policy{MaxCountedAge: day}, cluster); err != nil || result.RemovedCrashes.N != 0 {
				t.Errorf("collect = %+v, %v; want no removed crash record", result, err)
			}
		}
	})
}

// Before the first run, the API server counts from the first crash.
func TestFirstRunKeepsTheBeginningOfTheCount(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		first := time.Now()
		crashNow(t, b, "shop", "shop-1", "cluster", false)
		time.Sleep(time.Hour)
		cluster := &Cluster{UID: "cluster", Namespaces: map[string]Namespace{"shop": {UID: "shop-1", Created: first}}}
		if _, err := collect(t.Context(), b, Policy{}, cluster); err != nil {
			t.Fatal(err)
		}
		since, err := history.NewReader(storage.NewDumps(b)).Since(t.Context(), cluster.UID, time.Now())
		if err != nil || !since.Equal(first) {
			t.Errorf("got %v, %v, want the time of the first crash, %v", since, err, first)
		}
	})
}

// hangingWrites is a bucket that answers no write.
type hangingWrites struct{ storage.Bucket }

func (hangingWrites) Put(ctx context.Context, _ string, _ io.Reader, _ storage.PutOptions) (storage.Object, error) {
	<-ctx.Done()
	return storage.Object{}, ctx.Err()
}

func TestBeginningIsReadAfterARenewalThatHangs(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		b := &storagetest.Memory{}
		began := time.Now()
		required.NoError(t, history.Begin(t.Context(), b, "here", began, history.Limits{}))
		s := Sweep{Bucket: hangingWrites{b}, Cluster: &Cluster{UID: "here"}, Limits: history.Limits{Now: began.Add(2 * day)}}
		if err := s.beginHistories(t.Context()); err != nil || !s.since.Equal(began) {
			t.Errorf("beginHistories returns %v and reads the beginning %v, want no error and %v", err, s.since, began)
		}
	})
}
