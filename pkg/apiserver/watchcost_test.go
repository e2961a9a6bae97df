// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/test/required"
)

// promised is the time in which a new crash reaches a watch.
const promised = 10 * time.Second

// fill stores n crashes in each of 20 namespaces. A tenth of them has a dump.
func (s *simulation) fill(n int) {
	for i := range 20 {
		ns := fmt.Sprint("team-", i)
		required.NoError(s.t, s.kube.tracker.Add(namespace(ns, ns+"-1")))
		for j := range n {
			s.record(ns, "web-0", 1000+j, pending)
			if j%10 == 0 {
				s.put(ns, "web-0", "app", 1000+j, []byte("core"))
			}
		}
	}
}

// The watches of all resources are open on each of two replicas.
func TestWatchesCostAtMostTenDollarsAMonth(t *testing.T) {
	required.NotQuick(t, "simulates thousands of crashes")
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		s.fill(100)
		watches := map[string][]simulatedWatch{}
		for range 2 {
			replica := s.replica()
			for _, name := range []string{"podcrashes", "crashgroups", "coredumps", "coredumpendpoints"} {
				watches[name] = append(watches[name], s.listAndWatch(replica[name]))
			}
		}
		expect := func(deadline time.Time, resource, event string) {
			t.Helper()
			for _, w := range watches[resource] {
				w.expects(deadline, event)
			}
		}
		const minutes = 15
		s.bucket.monthly(time.Minute)
		time.Sleep(minutes * time.Minute)
		if cost := s.bucket.monthly(minutes * time.Minute); cost > 10 {
			t.Errorf("idle watches cost $%.2f a month, want at most $10", cost)
		}
		node := s.node()
		begin := time.Now()
		for i := range minutes {
			next := in(time.Minute)
			k := node.record("shop", "web-0", minutes-i, pending)
			deadline := in(promised)
			expect(deadline, "podcrashes", "ADDED "+k.Name()+" Pending")
			expect(deadline, "crashgroups", fmt.Sprint("pod/web-0 ", i+1, " ", i))
			node.put("shop", "web-0", "app", minutes-i, []byte("core"))
			node.record("shop", "web-0", minutes-i, v1alpha1.CoreStatus{State: v1alpha1.CoreStored})
			deadline = in(promised)
			expect(deadline, "podcrashes", "MODIFIED "+k.Name()+" Stored")
			expect(deadline, "crashgroups", fmt.Sprint("MODIFIED pod/web-0 ", i+1, " ", i+1))
			expect(deadline, "coredumps", "ADDED "+k.Name())
			expect(deadline, "coredumpendpoints", "web-0")
			time.Sleep(time.Until(next))
		}
		if cost := s.bucket.monthly(time.Since(begin)); cost > 10 {
			t.Errorf("with a crash each minute, watches cost $%.2f a month, want at most $10", cost)
		}
	})
}

func TestServerWithoutClientsSendsNoRequests(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		s.node().record("shop", "web-0", 1, pending)
		replica := s.replica()
		for _, name := range []string{"podcrashes", "crashgroups", "coredumps", "coredumpendpoints"} {
			s.listAndWatch(replica[name]).Stop()
		}
		time.Sleep(time.Hour) // a client can resume its watch
		s.bucket.monthly(time.Hour)
		time.Sleep(24 * time.Hour)
		if cost := s.bucket.monthly(24 * time.Hour); cost > 0 {
			t.Errorf("after its last watch, the server costs $%.4f a month, want nothing", cost)
		}
	})
}

func TestCrashLoopCausesNoListsOfRecords(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		w := s.listAndWatch(s.replica()["podcrashes"])
		nodes := []*fixture{s.node(), s.node()}
		s.bucket.monthly(time.Minute)
		begin := time.Now()
		for round := range 12 {
			deadline := in(promised)
			for i := range 50 { // ten each second
				nodes[i%2].record("shop", "web-0", round*50+i, pending)
				time.Sleep(100 * time.Millisecond)
			}
			for range 50 {
				w.expects(deadline.Add(5*time.Second), "ADDED web-0")
			}
		}
		seconds := int64(time.Since(begin).Seconds())
		if lists := s.bucket.lists.Load(); lists > seconds/3 {
			t.Errorf("%d lists in %d s, want at most one in 3 s", lists, seconds)
		}
		if puts := s.bucket.puts.Load(); puts > 2*(seconds+3) {
			t.Errorf("two nodes wrote their journals %d times in %d s, want at most once a second", puts, seconds)
		}
	})
}

func TestCrashesOfReleasedNodesReachWatchesLater(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		crashes := s.replica()["podcrashes"]
		first := s.listAndWatch(crashes)
		k := s.record("shop", "web-0", 9, pending)
		first.expects(in(time.Minute), "ADDED "+k.Name())
		// A list contains the crash immediately, and a watch can begin there.
		s.put("shop", "web-0", "app", 9, []byte("core"))
		second := s.listAndWatch(crashes)
		k = s.node().record("shop", "web-1", 8, pending)
		second.expects(in(promised), "ADDED "+k.Name())
	})
}

// Argo CD does so every ten minutes.
func TestWatchAfterAnotherListNeedsNoListOfRecords(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		crashes := s.replica()["podcrashes"]
		s.listAndWatch(crashes).Stop()
		s.node().record("shop", "web-0", 9, pending)
		version := s.list(crashes, "").GetResourceVersion()
		s.bucket.lists.Store(0)
		s.watchFrom(crashes, version)
		if lists := s.bucket.lists.Load(); lists != 1 {
			t.Errorf("%d lists, want only that of the journals", lists)
		}
	})
}

func TestWatchesFollowARunOfGC(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		s.fill(100) // so that complete lists are rare
		node := s.node()
		old := node.record("shop", "web-0", 9, pending)
		replica := s.replica()
		crashes := s.listAndWatch(replica["podcrashes"])
		groups := s.listAndWatch(replica["crashgroups"])
		addToHistory := func(k storage.Key) string {
			key := storage.CrashKey{Namespace: "shop", Owner: "shop-1", ID: k.ID, PodHash: storage.HashPod(k.Pod)}.Record()
			obj, err := s.bucket.Stat(t.Context(), key)
			required.NoError(t, err)
			h, err := history.Load(t.Context(), s.bucket, "shop", "shop-1")
			required.NoError(t, err)
			_, err = h.Add(t.Context(), storage.NewCrashes(s.bucket), slices.Values([]storage.Object{obj}), func(storage.ListedCrash) bool { return true })
			required.NoError(t, err)
			required.NoError(t, h.Save(t.Context(), s.bucket, "cluster", history.Limits{}))
			return key
		}
		_, err := s.bucket.Delete(t.Context(), addToHistory(old))
		required.NoError(t, err)
		required.NoError(t, journal.Clear(t.Context(), s.bucket))
		crashes.expects(in(2*promised), "DELETED "+old.Name())

		// A crash follows while gc replaces the history again.
		second := node.record("shop", "web-0", 8, pending)
		groups.expects(in(promised), "MODIFIED pod/web-0 2 0")
		addToHistory(second)
		node.record("shop", "web-0", 7, pending)
		groups.expects(in(promised), "MODIFIED pod/web-0 3 0")
	})
}

func TestDamagedHistoryDoesNotDelayOtherNamespaces(t *testing.T) {
	t.Parallel()
	simulate(t, func(t *testing.T, s *simulation) {
		_, err := s.bucket.Put(t.Context(), "_gc/history/shop/shop-1/0000000001.json", strings.NewReader("{"), storage.PutOptions{})
		required.NoError(t, err)
		groups := s.listAndWatch(s.replica()["crashgroups"])
		node := s.node()
		node.record("shop", "web-0", 9, pending)
		node.record("bank", "web-1", 9, pending)
		groups.expects(in(promised), "ADDED pod/web-1 1 0")
	})
}
