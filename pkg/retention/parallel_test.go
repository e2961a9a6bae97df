// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// teams is a bucket with more namespaces than workers. It needs simulated time.
type teams struct {
	storagetest.Memory
	t       *testing.T
	cluster *Cluster
	crashes map[string]int64 // of the current namespaces
}

// tight removes records and logs of teams by each rule.
var tight = Policy{
	MaxRecordsPerGroup: 2, MaxBytes: 2500,
	MaxTotalBytes: 30_000, MaxCountedAge: 9 * day, MaxCrashAge: 10 * day, OrphanGrace: day,
}

// newTeams stores random crashes, dumps and logs for twelve days, also of earlier namespaces with
// the same names. Many have equal times and IDs. The histories lack the last two days.
func newTeams(t *testing.T, seed uint64) *teams {
	b := &teams{t: t, cluster: &Cluster{UID: "here", Namespaces: map[string]Namespace{}}, crashes: map[string]int64{}}
	r := rand.New(rand.NewPCG(seed, 0))
	for today := range 12 {
		if today == 10 {
			required.NoError(t, b.collect(t.Context(), b, Policy{}))
		}
		for i := range workers + 4 {
			name := fmt.Sprint("team-", i)
			b.cluster.Namespaces[name] = Namespace{UID: "m"}
			b.crash(r, name, pick(r, "a", "m", "m", "m", "m", "z"))
		}
		time.Sleep(day)
	}
	return b
}

func (b *teams) crash(r *rand.Rand, namespace, uid string) {
	k := storage.CrashKey{Namespace: namespace, Owner: uid, ID: storage.NewID(time.Now()), PodHash: storage.HashPod("web-0")}
	storagetest.Put(b.t, b, k.Log(), make([]byte, r.IntN(1000)))
	if r.IntN(10) == 0 { // the log has no record
		crashNow(b.t, b, namespace, uid, "here", true)
	} else {
		c := loopCrash()
		c.Spec.NamespaceUID = uid
		required.NoError(b.t, storage.NewCrashes(b).Put(b.t.Context(), k, c))
	}
	if uid == "m" {
		b.crashes[namespace]++
	}
}

// collect runs gc without a log.
func (b *teams) collect(ctx context.Context, through storage.Bucket, p Policy) error {
	_, err := collect(klog.NewContext(ctx, klog.Logger{}), through, p, b.cluster)
	return err
}

// sweep applies the policy tight to an inventory.
func (b *teams) sweep(through storage.Bucket, inv *Inventory) *Sweep {
	s := &Sweep{Bucket: through, Cluster: b.cluster, Policy: tight, Limits: history.Limits{Now: time.Now()}}
	_, err := s.execute(klog.NewContext(b.t.Context(), klog.Logger{}), inv, time.Now())
	required.NoError(b.t, err)
	return s
}

func (b *teams) scan() *Inventory {
	inv, err := Scan(b.t.Context(), b)
	required.NoError(b.t, err)
	return inv
}

// unevenDelay lets the store answer in another order for each seed.
func unevenDelay(seed uint64, key string) {
	time.Sleep(time.Duration(1+hashKey(fmt.Sprint(seed, key))%50) * time.Millisecond)
}

// outcome describes a run of gc.
type outcome struct {
	objects map[string]string
	result  Result
	actions []string
	kept    [2]Count
	// atOnce is true if removals have overlapped.
	atOnce bool
}

func outcomeOf(t *testing.T, seed uint64, scan func(*teams) *Inventory) (o outcome) {
	inDecember(t, func(t *testing.T) {
		b := newTeams(t, seed)
		var running atomic.Int32
		var atOnce atomic.Bool
		s := b.sweep(&storagetest.Faulty{Bucket: b, Before: func(op storagetest.Op, key string) error {
			if op == storagetest.OpDelete {
				atOnce.CompareAndSwap(false, running.Add(1) > 1)
				defer running.Add(-1)
			}
			unevenDelay(seed, key)
			return nil
		}}, scan(b))
		o = outcome{objects: b.Content(), result: *s.Result, kept: [2]Count{s.plan.Crashes.Kept, s.plan.Logs.Kept}, atOnce: atOnce.Load()}
		for _, a := range append(s.plan.Crashes.Actions, s.plan.Logs.Actions...) {
			o.actions = append(o.actions, fmt.Sprintln(a.Rule, a.Dir(), CountCrashes([]CrashAction{a})))
		}
	})
	return o
}

// A large inventory has no small directories, so it has one worker.
func TestManyWorkersRemoveTheSameAsOne(t *testing.T) {
	var actions string
	for seed := range uint64(5) {
		one := outcomeOf(t, seed, func(b *teams) *Inventory { return largeInventory(b.t, b) })
		many := outcomeOf(t, seed, (*teams).scan)
		if one.atOnce || !many.atOnce {
			t.Fatalf("seed %d: removals overlap with one worker: %t, and with many: %t; want only the latter", seed, one.atOnce, many.atOnce)
		}
		if !maps.Equal(many.objects, one.objects) {
			t.Errorf("seed %d: many workers leave %d objects, want the same %d as one worker", seed, len(many.objects), len(one.objects))
		}
		got := []any{many.result, many.kept, many.actions}
		if want := []any{one.result, one.kept, one.actions}; !reflect.DeepEqual(got, want) {
			t.Errorf("seed %d: many workers report\n%+v\nwant\n%+v", seed, got, want)
		}
		actions += strings.Join(one.actions, "")
	}
	for _, rule := range []Rule{RuleMaxRecordsPerGroup, RuleInHistory, RuleMaxCrashAge, RuleOrphan, RuleMaxBytesPerNamespace, RuleMaxBytes} {
		if !strings.Contains(actions, string(rule)+" ") {
			t.Errorf("the rule %s has selected no record or log, want some", rule)
		}
	}
}

func TestFaultsOfManyWorkersLoseNoCount(t *testing.T) {
	// A fault gets the number of a request or a response, and can end the run.
	type fault func(n int32, kill func()) error
	faults := map[string]fault{}
	for _, at := range []int32{50, 120, 200, 300, 450, 600} {
		faults[fmt.Sprint("kill at ", at)] = func(n int32, kill func()) error {
			if n < at {
				return nil
			}
			kill()
			return errKilled
		}
	}
	for _, each := range []int32{7, 23} {
		faults[fmt.Sprint("SlowDown for one of ", each)] = func(n int32, _ func()) error {
			if n%each == 0 {
				return storage.ErrBusy
			}
			return nil
		}
	}
	for name, f := range faults {
		t.Run(name, func(t *testing.T) { inDecember(t, func(t *testing.T) { newTeams(t, 0).survive(f) }) })
	}
}

// survive checks the counts after a run with a fault, and after the next one.
func (b *teams) survive(fault func(n int32, kill func()) error) {
	ctx, kill := context.WithCancel(b.t.Context())
	defer kill()
	var calls, failed atomic.Int32
	hook := func(_ storagetest.Op, key string) error {
		unevenDelay(0, key)
		err := fault(calls.Add(1), kill)
		if err != nil {
			failed.Add(1)
		}
		return err
	}
	if err := b.collect(ctx, &storagetest.Faulty{Bucket: b, Before: hook, After: hook}, tight); failed.Load() == 0 {
		b.t.Fatalf("the run has ended with %v after %d calls, want a fault", err, calls.Load())
	}
	b.wantCounts("the fault")
	required.NoError(b.t, b.collect(b.t.Context(), b, tight))
	b.wantCounts("the next run")
}

func (b *teams) wantCounts(after string) {
	for name, want := range b.crashes {
		if got := counted(b.t, b, name, "m"); got != want {
			b.t.Errorf("after %s, %s counts %d crashes, want %d", after, name, got, want)
		}
	}
}

func TestLargeDirectoryRunsAloneAndNoneBeginsLate(t *testing.T) {
	inDecember(t, func(t *testing.T) {
		start := time.Now()
		p := newPool(countdown(150 * time.Second))
		var began [4]atomic.Int32 // by minute
		for i := 0; p.start(&Crashes{small: i != 2}, func() error {
			began[time.Since(start)/time.Minute].Add(1)
			time.Sleep(time.Minute)
			return nil
		}); {
			i++
		}
		required.NoError(t, p.wait())
		for minute, want := range []int32{2, 1, workers, 0} {
			if got := began[minute].Load(); got != want {
				t.Errorf("%d directories began in minute %d, want %d", got, minute, want)
			}
		}
	})
}

func TestDirectoryThatCanNeedMuchMemoryIsNotSmall(t *testing.T) {
	for name, ns := range map[string]*namespace{
		"many records":       {Crashes: &Crashes{Records: make([]CrashRecord, smallCrashes+1)}},
		"many dumps":         {Crashes: &Crashes{}, dumps: make([]*Dump, smallCrashes+1)},
		"large records":      {Crashes: &Crashes{Records: []CrashRecord{{bytes: smallRecords}, {bytes: 1}}}},
		"a restored history": {Crashes: &Crashes{History: []storage.Object{{Size: smallHistories}, {Size: 1}}}},
	} {
		s := &Sweep{inv: &Inventory{}, existing: map[storage.CrashKey]*namespace{ns.CrashKey: ns}}
		if s.isSmall(ns.Crashes) {
			t.Errorf("a directory with %s is small, want it to run alone", name)
		}
	}
}
