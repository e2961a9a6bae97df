// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package upload

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/component-base/metrics/testutil"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// blocking makes each Put of a core wait until release is closed.
func blocking(begun chan<- string, release <-chan struct{}) func(storagetest.Op, string) error {
	return func(op storagetest.Op, key string) error {
		if op == storagetest.OpPut && !strings.HasSuffix(key, ".json") {
			begun <- key
			<-release
		}
		return nil
	}
}

func TestWaitingDumpsAreUploadedAtShutdown(t *testing.T) {
	begun := make(chan string, 10)
	release := make(chan struct{})
	var unavailable atomic.Bool
	unavailable.Store(true)
	r := start(t, func(o *Options, b *storagetest.Faulty) {
		o.Workers = 1
		o.Grace = testTimeout
		o.MaxBackoff = time.Hour
		block := blocking(begun, release)
		b.Before = func(op storagetest.Op, key string) error {
			if strings.Contains(key, "/failed/") && unavailable.Load() {
				return &storage.Error{Op: string(op), Key: key, Kind: storage.ErrUnavailable}
			}
			return block(op, key)
		}
	})
	failed := newDump("failed")
	running := newDump("running")
	queued := newDump("queued")
	r.Offer(failed)
	eventually(t, "an attempt has started", func() bool { return failed.opens.Load() > 0 })
	r.Offer(running)
	<-begun
	r.Offer(queued)
	unavailable.Store(false)
	stopped := make(chan struct{})
	go func() { defer close(stopped); r.stop() }()
	eventually(t, "the queue is shutting down", r.queue.ShuttingDown)
	if r.Offer(&fakeDump{pod: "late"}) {
		t.Error("the pool accepts a dump during shutdown")
	}
	close(release)
	<-stopped
	for _, d := range []*fakeDump{failed, running, queued} {
		if !d.removed() {
			t.Errorf("%s is still on the node", d.pod)
		}
	}
}

// Administrators wait for a length of 0 before they delete a node.
func TestNewPoolForgetsTheQueueLength(t *testing.T) {
	check := func(want float64) {
		t.Helper()
		if got, err := testutil.GetGaugeMetricValue(queueLength); err != nil || got != want {
			t.Errorf("queue_length is %v (%v), want %v", got, err, want)
		}
	}
	earlier := New(nil, Options{})
	defer earlier.queue.ShutDown()
	earlier.Offer(newDump("gone"))
	check(1)
	defer New(nil, Options{}).queue.ShutDown()
	check(0)
}

func TestUploadsAreCanceledAfterGracePeriod(t *testing.T) {
	entered := make(chan struct{}, 1)
	r := start(t, func(o *Options, _ *storagetest.Faulty) { o.Grace = 10 * time.Millisecond })
	d := &fakeDump{pod: "p", data: corefiletest.Core(5000, 1), identify: func(ctx context.Context, _ *v1alpha1.CoreDump) error {
		entered <- struct{}{}
		<-ctx.Done()
		return context.Cause(ctx)
	}}
	r.Offer(d)
	<-entered
	r.stop()
	if d.removed() || len(r.stored(t)) != 0 {
		t.Error("a canceled upload removed its dump")
	}
}

func TestDumpIsQueuedOnce(t *testing.T) {
	begun := make(chan string, 10)
	release := make(chan struct{})
	r := start(t, func(o *Options, b *storagetest.Faulty) { o.Grace = testTimeout; b.Before = blocking(begun, release) })
	d := newDump("p")
	for range 3 {
		r.Offer(d)
	}
	<-begun
	r.Offer(d)
	close(release)
	eventually(t, "the dump is processed", r.empty)
	r.stop()
	if d.opens.Load() != 1 {
		t.Errorf("opened %d times", d.opens.Load())
	}
}

func TestQueueIsLimited(t *testing.T) {
	p := New(nil, Options{})
	defer p.queue.ShutDown()
	for i := range maxQueue {
		if !p.Offer(&fakeDump{namespace: fmt.Sprint(i), pod: fmt.Sprint(i)}) {
			t.Fatalf("the pool is full after %d dumps", i)
		}
	}
	if p.Offer(&fakeDump{pod: "more"}) {
		t.Error("the pool accepts more than maxQueue dumps")
	}
	if !p.Offer(&fakeDump{pod: "0"}) {
		t.Error("the pool rejects a dump that it already has")
	}
}

func TestDumpWaitsOnlyForTheRunningUploadsOfOtherNamespaces(t *testing.T) {
	p := New(nil, Options{})
	defer p.queue.ShutDown()
	take := func(n int) (namespaces string) {
		for range n {
			next, _ := p.queue.Get()
			namespaces += next.namespace
		}
		return namespaces
	}
	for _, namespace := range []string{"a", "b"} {
		for i := range maxQueue {
			p.Offer(&fakeDump{namespace: namespace, pod: fmt.Sprint(namespace, i)})
		}
		take(1)
	}
	for _, pod := range []string{"first", "second"} {
		if !p.Offer(&fakeDump{namespace: "c", pod: pod}) {
			t.Fatal("Offer = false, want a place beside the backlogs of two other namespaces")
		}
	}
	if got, want := take(8), "cabcabab"; got != want {
		t.Errorf("the namespaces of the next uploads are %s, want %s", got, want)
	}
}

func TestStuckWorkerIsDetected(t *testing.T) {
	p := New(nil, Options{})
	defer p.queue.ShutDown()
	p.Offer(&fakeDump{pod: "p"})
	a := p.waiting["ns/p/c/core"]
	a.progress()
	if err := p.Alive(); err != nil {
		t.Error(err)
	}
	a.lastProgress.Store(time.Now().Add(-livenessTimeout - time.Minute).UnixNano())
	if err := p.Alive(); err == nil || !strings.Contains(err.Error(), "ns/p/c/core") {
		t.Errorf("alive: %v", err)
	}
}

func TestBackoffGrowsToLimit(t *testing.T) {
	for attempts := 1; attempts < 100; attempts++ {
		want := time.Minute
		if attempts < 7 {
			want = min(time.Minute, time.Second<<(attempts-1))
		}
		for range 20 {
			if got := backoff(attempts, time.Minute); got < want/2 || got > want {
				t.Fatalf("after %d attempts: %v", attempts, got)
			}
		}
	}
}

// delayedDump is due in an hour.
type delayedDump struct{ *fakeDump }

func (delayedDump) Due() time.Time { return time.Now().Add(time.Hour) }

func TestDelayedDumpDelaysNeitherOthersNorTheShutdown(t *testing.T) {
	r := start(t, func(o *Options, _ *storagetest.Faulty) {
		o.Workers = 1
		o.Grace = testTimeout
	})
	delayed := newDump("delayed")
	next := newDump("next")
	r.Offer(delayedDump{delayed})
	r.Offer(next)
	eventually(t, "the next dump is uploaded", next.removed)
	if delayed.opens.Load() > 0 {
		t.Error("the delayed dump was opened, want no attempt before it is due")
	}
	r.stop()
	if r.stored(t)["delayed"] == nil {
		t.Error("the delayed dump is not stored, want its upload at the shutdown")
	}
}
