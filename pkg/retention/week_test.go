// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/publish/crashrecord"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/test/required"
)

// week is a simulation of a cluster with a pod that crashes in a loop. Time passes as in a
// synctest bubble.
type week struct {
	t      *testing.T
	bucket *storagetest.Memory
	reader *history.Reader
	spool  *spool.Spool
	stop   func() // stops the node handler
	node   *crashrecord.Recorder
	pid    int64
}

// restart restarts the node handler.
func (w *week) restart() {
	w.t.Helper()
	w.stop()
	var err error
	if w.node, err = crashrecord.New(w.spool, storage.NewCrashes(w.bucket), crashrecord.Options{}); err != nil {
		w.t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(w.t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		w.node.Run(ctx)
	}()
	w.stop = func() { cancel(); <-done }
}

// crash simulates a crash on the node. Its dump is stored if suppressed is "".
func (w *week) crash(suppressed spool.Reason) {
	w.t.Helper()
	w.pid++
	m := &spool.Meta{Mode: "pipe", BootID: "b", HostPID: w.pid, StartTime: 7, CrashTime: time.Now().UnixNano(), Signal: 11, Exe: "/app/server"}
	d, err := w.spool.Create(spool.NewName(m))
	if err := errors.Join(err, d.WriteMeta(m), d.Finish(spool.Outcome{Suppressed: suppressed})); err != nil {
		w.t.Fatal(err)
	}
	e, err := w.spool.Entry(d.Name())
	if err != nil {
		w.t.Fatal(err)
	}
	defer e.Close()
	c, err := publish.Load(e)
	if err != nil {
		w.t.Fatal(err)
	}
	c.ClusterUID = "here"
	c.Container = identity.Container{Namespace: "shop", NamespaceUID: "shop-1", Pod: "web-0", PodUID: "p-1", Container: "app", Verified: true}
	c.Trace = &stacktrace.Report{
		Crash: corefile.CrashInfo{Class: 2, Signal: 11, Threads: 1, Executable: "/app/server"}, Complete: true,
		Stacks: []stacktrace.Stack{{Count: 1, Frames: []stacktrace.Frame{{Function: "parse", Module: "/app/server"}}}},
	}
	if err := w.node.Add(w.t.Context(), e, c); err != nil {
		w.t.Fatal(err)
	}
	if suppressed != "" {
		return
	}
	w.dump(c.CoreDump(), c.ID())
	if err := w.node.CoreStored(c); err != nil {
		w.t.Fatal(err)
	}
	if err := w.spool.Remove(c.Entry); err != nil {
		w.t.Fatal(err)
	}
}

// dump stores a dump.
func (w *week) dump(d *v1alpha1.CoreDump, id string) {
	w.t.Helper()
	k := storage.Key{Namespace: "shop", Pod: "web-0", Container: "app", ID: id}
	body := storage.Body{Reader: strings.NewReader("core"), Codec: storage.CodecZstd}
	err := storage.NewDumps(w.bucket).Commit(w.t.Context(), k, body, func(o storage.Object) (*v1alpha1.CoreDump, error) {
		d.Status = v1alpha1.CoreDumpStatus{Size: 4, StoredSize: o.Size, Codec: "zst", SHA256: strings.Repeat("0", 64)}
		return d, nil
	})
	if err != nil {
		w.t.Fatal(err)
	}
}

// dumpOfRelease simulates a crash on a node of a release, which stores no crash record.
func (w *week) dumpOfRelease() {
	d := &v1alpha1.CoreDump{Spec: v1alpha1.CoreDumpSpec{
		PodName: "web-0", ContainerName: "app", NamespaceUID: "shop-1", ClusterUID: "here",
		Process: v1alpha1.Process{Executable: "/app/server", SignalName: "SIGSEGV", Time: metav1.Now()},
	}}
	w.dump(d, storage.NewID(time.Now(), "release"))
}

// status returns the number of crashes, and the times of the first and the last one.
func (w *week) status() (count int64, first, last time.Time) {
	w.t.Helper()
	all, err := w.reader.Groups(w.t.Context(), "shop", "shop-1")
	if err != nil {
		w.t.Error(err)
	}
	for _, g := range all {
		count += g.Status.Count
		if first.IsZero() || g.Status.FirstTime.Time.Before(first) {
			first = g.Status.FirstTime.Time
		}
		if g.Status.LastTime.After(last) {
			last = g.Status.LastTime.Time
		}
	}
	return count, first, last
}

// gc runs gc, and checks between changes of the bucket that readers count the same crashes. gc is
// killed before the change with the given number, if there are so many. The result reports whether
// it has finished.
func (w *week) gc(kill int) bool {
	w.t.Helper()
	want, _, _ := w.status()
	b := &storagetest.Faulty{Bucket: w.bucket, Before: func(op storagetest.Op, key string) error {
		if kill == 0 {
			return errKilled
		}
		if op != storagetest.OpPut && op != storagetest.OpDelete {
			return nil
		}
		if kill--; op == storagetest.OpDelete && kill%8 != 0 { // a read takes longer than all deletions
			return nil
		}
		if got, _, _ := w.status(); got != want {
			w.t.Errorf("before %s %s: %d crashes, want %d", op, key, got, want)
		}
		return nil
	}}
	cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{"shop": {UID: "shop-1", Created: time.Now().Add(-90 * day)}}}
	p := Policy{MaxPerContainer: 3, MaxCrashAge: 365 * day, MaxCountedAge: 2 * day, OrphanGrace: day, GoneNamespaceGrace: day}
	_, err := collect(w.t.Context(), b, p, cluster)
	if err != nil && !errors.Is(err, errKilled) {
		w.t.Error(err)
	}
	return err == nil
}

// A pod crashes every ten minutes, sometimes so often that crashes share a record, and sometimes on
// a node of a release. The node handler restarts each day. gc runs every six hours, and is killed
// at each of its requests on one day.
func TestDaysOfCrashLoopAreCountedOnce(t *testing.T) {
	const days = 4
	const interval = 10 // minutes

	dir := required.MemoryDir(t) // a spool syncs each file
	inDecember(t, func(t *testing.T) {
		s, err := spool.Open(dir)
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		b := &storagetest.Memory{}
		w := &week{t: t, bucket: b, reader: history.NewReader(storage.NewDumps(b)), spool: s, stop: func() {}}
		start := time.Now()
		crashes := int64(0)
		for minute := 0; minute < days*24*60; minute += interval {
			if minute%(24*60) == 0 {
				w.restart()
			}
			switch {
			case minute%60 == 0:
				w.crash("")
			case minute%(4*60) == 30:
				w.dumpOfRelease()
			case minute%60 == 20:
				for range 3 {
					w.crash(spool.ReasonRepeated)
				}
				crashes += 2
			default:
				w.crash(spool.ReasonRepeated)
			}
			crashes++
			time.Sleep(interval * time.Minute)
			switch hour, day := minute/60%6, minute/(24*60); {
			case minute%60 != 60-interval || hour != 5:
			case day == days-2:
				for kill := 1; !w.gc(kill); kill++ {
				}
			default:
				w.gc(math.MaxInt)
			}
		}
		w.stop()
		if err := w.node.Finish(t.Context()); err != nil {
			t.Fatal(err)
		}
		count, first, last := w.status()
		if count != crashes || !first.Equal(start) || !last.Equal(time.Now().Add(-interval*time.Minute)) {
			t.Errorf("%d crashes from %v to %v, want %d from %v", count, first, last, crashes, start)
		}
		inv, err := Scan(t.Context(), b)
		if err != nil {
			t.Fatal(err)
		}
		if n := len(inv.Crashes[0].Records); n > 4*24*days || len(inv.Crashes[0].History) != 1 {
			t.Errorf("%d crash records and %d histories are left, want at most %d and 1", n, len(inv.Crashes[0].History), 4*24*days)
		}
	})
}
