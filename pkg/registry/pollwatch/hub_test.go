// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/authentication/user"
	apirequest "k8s.io/apiserver/pkg/endpoints/request"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/access"
	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
)

func TestWatchesPerUserAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h := newBucket()
		open := func(name string, i int) (watch.Interface, error) {
			req := request(everything, metainternalversion.ListOptions{})
			req.Scope.Pod = fmt.Sprintf("web-%d", i)
			ctx, cancel := context.WithCancel(apirequest.WithUser(t.Context(), &user.DefaultInfo{Name: name}))
			w, err := h.Watch(ctx, req)
			t.Cleanup(cancel)
			return w, err
		}
		var first watch.Interface
		for i := range 100 {
			w, err := open("alice", i)
			if err != nil {
				t.Fatalf("open watch %d: %v", i, err)
			}
			if first == nil {
				first = w
			}
		}
		for range 3 {
			if _, err := open("alice", 100); !apierrors.IsTooManyRequests(err) {
				t.Errorf("watch 101: got %v, want 429", err)
			}
		}
		before := b.countLists()
		time.Sleep(interval + time.Second)
		if n := b.countLists() - before; n < 90 || n > 110 {
			t.Errorf("the bucket was listed %d times, want about 100", n)
		}
		if _, err := open("bob", 100); err != nil {
			t.Errorf("another user: %v", err)
		}
		first.Stop()
		synctest.Wait()
		if _, err := open("alice", 100); err != nil {
			t.Errorf("after another watch has ended: %v", err)
		}
	})
}

func TestWatchesOfTheSameScopeShareAPoller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h := newBucket()
		v := b.version()
		var all []watch.Interface
		for range 10 {
			all = append(all, mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: v}))
		}
		b.put("web")
		for _, w := range all {
			wants(t, w, "ADDED web")
		}
		if n := b.countLists(); n != 2 {
			t.Errorf("the bucket was listed %d times, want 2", n)
		}
		for _, w := range all {
			w.Stop()
		}
		synctest.Wait()
		n := b.countLists()
		time.Sleep(time.Hour)
		if b.countLists() != n {
			t.Error("the bucket is listed without watches")
		}
		h.mu.Lock()
		defer h.mu.Unlock()
		if len(h.pollers) != 0 {
			t.Error("the poller still exists")
		}
	})
}

// The bucket changes while no client watches.
func TestResumedWatchReceivesMissedChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h := newBucket()
		b.put("a", "b")
		w := mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: b.version()})
		b.put("c")
		wants(t, w, "ADDED c")
		left := b.version()
		w.Stop()
		time.Sleep(time.Minute)
		b.remove("a")
		b.put("d")
		again := mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: left})
		wants(t, again, "DELETED a", "ADDED d")
		again.Stop()
		// Without the recent changes, the server knows only the additions.
		time.Sleep(2 * idleTimeout)
		left = b.version()
		b.put("e")
		wants(t, mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: left}), "ADDED e")
		_, fresh := newBucket()
		fresh.config.Source = b
		fresh.config.InView = b.inView
		b.remove("b")
		if _, err := fresh.Watch(t.Context(),
			request(everything, metainternalversion.ListOptions{ResourceVersion: left})); !apierrors.IsResourceExpired(err) {
			t.Errorf("got %v, want 410", err)
		}
	})
}

func TestWatchEndsIfClientDoesNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h := newBucket()
		v := b.version()
		slow := mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: v})
		quick := mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: v})
		for i := range 2 * (maxQueue + maxReady) {
			b.put(fmt.Sprint("web-", i))
			wants(t, quick, fmt.Sprint("ADDED web-", i))
		}
		events := 0
		for range slow.ResultChan() {
			events++
		}
		if events > maxReady {
			t.Errorf("%d events were buffered, want at most %d", events, maxReady)
		}
	})
}

func TestFailingPollsAreLessFrequent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h := newBucket()
		left := b.version()
		w := mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: left})
		b.mu.Lock()
		b.err = errors.New("unavailable")
		b.mu.Unlock()
		before := b.countLists()
		time.Sleep(time.Hour)
		if n := b.countLists() - before; n < 40 || n > 70 {
			t.Errorf("%d polls in an hour, want about 60", n)
		}
		if _, err := h.Watch(t.Context(), request(everything,
			metainternalversion.ListOptions{ResourceVersion: left})); err != nil {
			t.Errorf("resume: %v", err)
		}
		other := request(everything, metainternalversion.ListOptions{})
		other.Scope = storage.Scope{}
		var s apierrors.APIStatus
		if _, err := h.Watch(t.Context(), other); !errors.As(err, &s) ||
			s.Status().Code != http.StatusServiceUnavailable {
			t.Errorf("got %v, want 503", err)
		}
		b.mu.Lock()
		b.err = nil
		b.mu.Unlock()
		b.put("web")
		wants(t, w, "ADDED web")
	})
}

func TestSlowPollsTakeATenthOfTheTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h := newBucket()
		b.duration = 20 * time.Second
		mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: b.version()})
		before := b.countLists()
		time.Sleep(time.Hour)
		if n := b.countLists() - before; n < 10 || n > 18 {
			t.Errorf("%d polls of 20s in an hour", n)
		}
	})
}

func TestTooManyChangesExpireTheWatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h := newBucket()
		w := mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: b.version()})
		for i := range maxChanges + 1 {
			b.put(fmt.Sprint("web-", i))
		}
		wants(t, w, "ERROR 410", "end")
		w = mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: b.version()})
		b.put("last")
		wants(t, w, "ADDED last")
	})
}

func TestDeletionOfAnUncachedDump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h := newBucket()
		b.uncached = true
		b.put("web")
		v := b.version()
		admin := mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: v})
		tenant := mustWatch(t, h, access.WatchView{NamespaceUID: "shop-1"},
			metainternalversion.ListOptions{ResourceVersion: v})
		b.remove("web")
		wants(t, admin, "DELETED web")
		wants(t, tenant, "ERROR 410", "end") // the dump may belong to another tenant
	})
}

func TestWatchExpiresWithItsNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h := newBucket()
		tenant := mustWatch(t, h, access.WatchView{NamespaceUID: "shop-1"},
			metainternalversion.ListOptions{ResourceVersion: b.version()})
		b.mu.Lock()
		b.uid = "shop-2"
		b.mu.Unlock()
		b.put("web")
		wants(t, tenant, "ERROR 410", "end")
		if _, err := h.Watch(t.Context(), request(access.WatchView{NamespaceUID: "shop-1"},
			metainternalversion.ListOptions{ResourceVersion: b.version()})); !apierrors.IsResourceExpired(err) {
			t.Errorf("got %v, want 410", err)
		}
	})
}

func TestBookmarksAreSentRegularly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, h := newBucket()
		w := mustWatch(t, h, everything, metainternalversion.ListOptions{ResourceVersion: b.version(),
			AllowWatchBookmarks: true})
		begin := time.Now()
		var last string
		for range 5 {
			e := <-w.ResultChan()
			if e.Type != watch.Bookmark {
				t.Fatalf("got %v", e)
			}
			v := e.Object.(*v1alpha1.CoreDump).ResourceVersion
			if v <= last {
				t.Errorf("resource version %s after %s", v, last)
			}
			last = v
		}
		if took := time.Since(begin); took > 10*bookmarkInterval {
			t.Errorf("five bookmarks took %s", took)
		}
	})
}

// The server remembers only the fingerprint of such a list.
func TestWatchBeginsAtTheVersionOfALongListInPages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := newBucket()
		r := newReplica(b, 0)
		for i := range listmeta.MaxRecords + 1 {
			b.put(fmt.Sprint("web-", i))
		}
		time.Sleep(time.Hour)
		c := &client{t: t, bucket: b, pages: true}
		c.list(r)
		b.put("new")
		wants(t, mustWatch(t, r.Hub, everything, metainternalversion.ListOptions{ResourceVersion: c.version}), "ADDED new")
	})
}

// Both changes of the dump "gone" are older than the list.
func TestWatchSendsOnlyChangesSinceTheList(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := newBucket()
		r := newReplica(b, 0)
		b.put("old")
		w := mustWatch(t, r.Hub, everything, metainternalversion.ListOptions{ResourceVersion: b.version()})
		b.put("gone")
		wants(t, w, "ADDED gone")
		b.remove("gone")
		c := &client{t: t, bucket: b}
		c.list(r)
		b.put("new")
		wants(t, mustWatch(t, r.Hub, everything, metainternalversion.ListOptions{ResourceVersion: c.version}), "ADDED new")
	})
}

func TestLargeListsDoNotDisplaceOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := newBucket()
		r := newReplica(b, 0)
		b.put("old")
		c := &client{t: t, bucket: b, pages: true}
		c.list(r)
		large := listmeta.Records{Page: make([]storage.Object, listmeta.MaxRecords-1)}
		for i := range 10 {
			r.AddPage(t.Context(), storage.Scope{}, fmt.Sprint(i), true, large)
		}
		time.Sleep(time.Second)
		b.put("new")
		wants(t, mustWatch(t, r.Hub, everything, metainternalversion.ListOptions{ResourceVersion: c.version}), "ADDED new")
	})
}
