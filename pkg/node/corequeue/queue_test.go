// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corequeue

import (
	"context"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
	"example.io/coredump/test/required"
)

// file is a core file without content.
type file struct {
	id, path, namespace string
	changed             time.Time
	cannotHold          bool
	held, removed       atomic.Bool
}

// newFile returns a file that has just been written, with its own path.
func newFile(id string) *file {
	return &file{id: id, path: "/dumps/" + id, namespace: "shop", changed: time.Now()}
}

func (f *file) ID() string         { return f.id }
func (f *file) Path() string       { return f.path }
func (f *file) Namespace() string  { return f.namespace }
func (f *file) Changed() time.Time { return f.changed }
func (f *file) Release()           { f.held.Store(false) }

func (f *file) Hold() bool {
	f.held.Store(!f.cannotHold)
	return !f.cannotHold
}

func (f *file) Open() (*upload.Opened, error) {
	return &upload.Opened{Record: &v1alpha1.CoreDump{}, File: content{io.NopCloser(strings.NewReader("")), f}}, nil
}

type content struct {
	io.ReadCloser
	file *file
}

func (c content) Remove() error {
	c.file.removed.Store(true)
	return nil
}

// node is a Queue with its Pool, Recorder and Reporter.
type node struct {
	*Queue
	t    *testing.T
	full atomic.Bool
	// accepted has no lock, so the race detector checks the lock of the queue.
	accepted []*Item
	recorded []*publish.Crash
}

type pool struct{ *node }

func (p pool) Offer(d upload.Dump) bool {
	if p.full.Load() {
		return false
	}
	p.accepted = append(p.accepted, d.(*Item))
	return true
}

func (n *node) CoreStored(c *publish.Crash) error {
	n.recorded = append(n.recorded, c)
	return nil
}

func (*node) FileFound(*publish.Crash)                 {}
func (*node) CoreLost(context.Context, *publish.Crash) {}

// run runs a subtest with the clock of package synctest, on a node where exits can claim files.
func run(t *testing.T, name string, test func(*testing.T, *node)) {
	t.Run(name, func(t *testing.T) {
		s, err := spool.Open(filepath.Join(required.MemoryDir(t), "spool"))
		required.NoError(t, err)
		defer s.Close()
		synctest.Test(t, func(t *testing.T) {
			ledger, err := exits.OpenLedger(s)
			required.NoError(t, err)
			n := &node{t: t}
			n.Queue = New(Options{
				Pool: pool{n}, Recorder: n, Reporter: n, Exits: exits.NewWatcher(nil, ledger), LacksCores: func() bool { return true },
			})
			test(t, n)
		})
	})
}

// pass advances the clock, and waits for the timers that are due.
func pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// waiting offers a file that must wait, and returns its item.
func (n *node) waiting(f *file) *Item {
	n.t.Helper()
	if n.Offer(f) || !f.held.Load() {
		n.t.Fatalf("Offer(%s) is true or does not hold the file, want it to wait", f.id)
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.byID[f.id]
}

// expect checks the state of an item, and all files that the pool has accepted so far.
func (n *node) expect(f *Item, state State, accepted ...string) {
	n.t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	var got []string
	for _, item := range n.accepted {
		got = append(got, item.ID())
	}
	if f.state != state || !slices.Equal(got, accepted) {
		n.t.Errorf("%s has the state %d and the pool has %q, want %d and %q", f.ID(), f.state, got, state, accepted)
	}
}

// expectForgotten checks that the queue is empty, and that a file is closed.
func (n *node) expectForgotten(f *file) {
	n.t.Helper()
	if n.Len() != 0 || len(n.held) != 0 || f.held.Load() {
		n.t.Errorf("Len = %d, %d places are used, and %s is held: %t; want none", n.Len(), len(n.held), f.id, f.held.Load())
	}
}

// store does what the pool does with a file that it can upload.
func store(t *testing.T, f *Item) {
	o, err := f.Open()
	if err == nil {
		err = o.File.Remove()
	}
	if err != nil {
		t.Errorf("upload %s: %v", f.ID(), err)
	}
}

func TestNewFileWaitsForAnExit(t *testing.T) {
	for name, tc := range map[string]struct{ uptime, age, wait time.Duration }{
		"new":                   {time.Hour, 0, ExitWait},
		"found late":            {time.Hour, 3 * time.Second, ExitWait - 3*time.Second},
		"from before the start": {time.Second, time.Hour, ExitWait - time.Second},
		"from a faster clock":   {time.Hour, -3 * time.Second, ExitWait - 3*time.Second},
	} {
		run(t, name, func(t *testing.T, n *node) {
			pass(tc.uptime)
			f := newFile("a")
			f.changed = f.changed.Add(-tc.age)
			item := n.waiting(f)
			pass(tc.wait - 1)
			if n.Offer(f) {
				t.Error("Offer in the next scan = true, want false")
			}
			n.expect(item, Waiting)
			pass(1)
			n.expect(item, Offered, "a")
			if !n.Offer(f) || n.Claim(newFile("a")) != nil {
				t.Error("after the wait, want true from Offer and nil from Claim")
			}
			pass(ExitWait)
			n.expect(item, Offered, "a")
		})
	}
}

func TestFileThatNoExitCanClaimDoesNotWait(t *testing.T) {
	for name, change := range map[string]func(*node, *file){
		"no exits":                func(n *node, _ *file) { n.opts.Exits = nil },
		"the kernel passes cores": func(n *node, _ *file) { n.opts.LacksCores = func() bool { return false } },
		"old":                     func(*node, *file) { pass(ExitWait) },
		"from the far future":     func(_ *node, f *file) { f.changed = f.changed.Add(time.Hour) },
	} {
		run(t, name, func(t *testing.T, n *node) {
			f := newFile("a")
			if change(n, f); !n.Offer(f) {
				t.Fatal("Offer = false, want true")
			}
			n.expect(n.accepted[0], Offered, "a")
		})
	}
}

func TestStatesOfAFile(t *testing.T) {
	run(t, "stored with its exit", func(t *testing.T, n *node) {
		f := newFile("a")
		item := n.waiting(f)
		second := newFile("a")
		second.Hold()
		if got := n.Claim(second); got != item || second.held.Load() || n.Claim(newFile("a")) != nil {
			t.Fatalf("Claim = %v, want the waiting item once, and the second handle released", got)
		}
		pass(2 * ExitWait)
		if n.Offer(f) {
			t.Error("Offer of a claimed file = true, want false")
		}
		n.expect(item, Claimed)
		crash := &publish.Crash{File: &v1alpha1.CoreDump{}}
		item.Join(crash, (&exits.Exit{ContainerID: "run-1"}).Entry())
		for range 2 {
			if state := item.Offer(); state != Offered {
				t.Errorf("Item.Offer = %d, want %d", state, Offered)
			}
		}
		n.expect(item, Offered, "a")
		store(t, item)
		item.Release()
		if item.Offer() != Stored || !f.removed.Load() || !slices.Equal(n.recorded, []*publish.Crash{crash}) {
			t.Errorf("the file is removed: %t, and %d crashes are recorded; want true and 1", f.removed.Load(), len(n.recorded))
		}
		n.expect(item, Stored, "a")
		n.expectForgotten(f)
	})
	run(t, "claimed before the scan", func(t *testing.T, n *node) {
		item := n.Claim(newFile("a"))
		pass(ExitWait)
		if n.Offer(newFile("a")) {
			t.Error("Offer of a claimed file = true, want false")
		}
		n.expect(item, Claimed)
	})
	run(t, "lost by the pool and found again", func(t *testing.T, n *node) {
		f := newFile("a")
		item := n.waiting(f)
		pass(ExitWait)
		item.Release()
		item.Offer()
		n.expect(item, Lost, "a")
		n.expectForgotten(f)
		if !n.Offer(f) || f.removed.Load() {
			t.Error("the next scan must offer a lost file")
		}
		n.expect(item, Lost, "a", "a")
	})
	run(t, "released during the wait", func(_ *testing.T, n *node) {
		item := n.waiting(newFile("a"))
		item.Release()
		pass(ExitWait)
		n.expect(item, Lost)
	})
	run(t, "joined before a restart", func(t *testing.T, n *node) {
		required.NoError(t, n.opts.Exits.Join(&exits.Exit{ContainerID: "run-1"}, exits.Join{FileID: "a"}))
		f := newFile("a")
		if pass(ExitWait); n.Offer(f) {
			t.Error("Offer = true, want the file left to its exit")
		}
		n.expectForgotten(f)
	})
}

func TestFullPoolLosesOnlyFilesWithoutAJoin(t *testing.T) {
	run(t, "alone", func(_ *testing.T, n *node) {
		n.full.Store(true)
		f := newFile("a")
		item := n.waiting(f)
		pass(ExitWait)
		n.expect(item, Lost)
		n.expectForgotten(f)
	})
	run(t, "joined", func(_ *testing.T, n *node) {
		n.full.Store(true)
		item := n.Claim(newFile("a"))
		item.Join(&publish.Crash{}, "")
		item.Offer()
		n.expect(item, Claimed)
		n.full.Store(false)
		item.Offer()
		n.expect(item, Offered, "a")
	})
}

func TestHeldFilesAreLimited(t *testing.T) {
	run(t, "versions of a path", func(t *testing.T, n *node) {
		versions := []*file{newFile("a"), newFile("b"), newFile("c")}
		for _, f := range versions {
			f.path = "/dumps/core"
		}
		first := n.waiting(versions[0])
		second := n.waiting(versions[1])
		n.expect(first, Offered, "a") // its replacement has ended its wait
		if n.Offer(versions[2]) || versions[2].held.Load() || n.Len() != MaxVersions {
			t.Errorf("the queue has %d versions, want %d", n.Len(), MaxVersions)
		}
		pass(ExitWait)
		n.expect(second, Offered, "a", "b")
	})
	run(t, "namespaces", func(t *testing.T, n *node) {
		for i, want := range []int{maxHeld / 2, maxHeld * 3 / 4, maxHeld * 7 / 8} {
			for j := range maxHeld {
				f := newFile(fmt.Sprint(i, "-", j))
				f.namespace = fmt.Sprint("tenant-", i)
				n.Offer(f)
			}
			if n.Len() != want {
				t.Errorf("Len = %d after %d namespaces, want %d", n.Len(), i+1, want)
			}
		}
	})
	run(t, "a file that cannot be held", func(t *testing.T, n *node) {
		f := newFile("a")
		f.cannotHold = true
		if n.Offer(f) {
			t.Error("Offer of a new file = true, want false")
		}
		n.expectForgotten(f)
		if pass(ExitWait); !n.Offer(f) {
			t.Error("Offer after the wait = false, want true")
		}
	})
	run(t, "time", func(t *testing.T, n *node) {
		f := newFile("a")
		item := n.waiting(f)
		for _, step := range []time.Duration{HoldTime, 1} {
			pass(step)
			_, err := item.Open()
			required.NoError(t, err)
			if want := step == HoldTime; f.held.Load() != want {
				t.Errorf("after %v, the file is held: %t, want %t", time.Since(item.Found()), !want, want)
			}
		}
		n.expect(item, Offered, "a")
	})
}

// The timer, a scan and two exits reach each file at the same instant.
func TestConcurrentCallersOfferAFileOnce(t *testing.T) {
	run(t, "at the end of the wait", func(t *testing.T, n *node) {
		var wg sync.WaitGroup
		items := make([]*Item, maxHeld/2)
		claims := make([]atomic.Int32, len(items))
		for i := range items {
			f := newFile(fmt.Sprint(i))
			items[i] = n.waiting(f)
			exit := func() {
				if item := n.Claim(newFile(f.id)); item != nil {
					claims[i].Add(1)
					item.Offer()
				}
			}
			for _, call := range []func(){exit, exit, func() { n.Offer(f); n.Len() }} {
				wg.Go(func() {
					<-time.After(ExitWait)
					call()
				})
			}
		}
		wg.Wait()
		synctest.Wait()
		for i, item := range items {
			if !slices.Contains(n.accepted, item) || len(n.accepted) != len(items) || claims[i].Load() > 1 {
				t.Fatalf("file %d has %d claims, and the pool has %d of %d files", i, claims[i].Load(), len(n.accepted), len(items))
			}
		}
		for _, item := range items {
			wg.Go(func() { item.Offer() })
			wg.Go(func() {
				store(t, item)
				item.Release()
			})
		}
		wg.Wait()
		for _, item := range items {
			if state := item.Offer(); state != Stored {
				t.Errorf("%s has the state %d, want %d", item.ID(), state, Stored)
			}
			n.expectForgotten(item.File.(*file))
		}
	})
}
