// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
)

// replica is an API server. Its clock differs by offset.
type replica struct {
	*Hub[v1alpha1.CoreDump]
	offset time.Duration
}

func (r *replica) now() time.Time { return time.Now().Add(r.offset) }

func newReplica(b *bucket, offset time.Duration) *replica {
	r := &replica{offset: offset}
	_, r.Hub = newBucket()
	r.config.Source = b
	r.config.InView = b.inView
	r.config.Now = r.now
	return r
}

// client lists and watches like an informer: it resumes from the last resource version that it has
// received.
type client struct {
	t         *testing.T
	bucket    *bucket
	bookmarks bool
	streams   bool // begins with a watch instead of a list
	pages     bool // lists in pages, of which this server has returned the last one

	view    map[string]bool
	version string // empty before the first list
	w       watch.Interface
	cancel  context.CancelFunc
	lists   int
	log     []string
}

// note adds a line to the log that a failed test prints.
func (c *client) note(format string, args ...any) {
	c.log = append(c.log, fmt.Sprintf(format, args...))
}

// list lists the bucket like a request to the replica.
func (c *client) list(r *replica) {
	c.view = map[string]bool{}
	c.lists = c.lists + 1
	if c.streams {
		c.version = ""
		return
	}
	at := r.now()
	var seen listmeta.Records
	for obj := range c.bucket.Records(c.t.Context(), storage.Scope{}, "") {
		c.view[listed(obj).Key.Pod] = true
		seen.Add(obj)
	}
	c.version = listmeta.ResourceVersion(at, seen.Fingerprint())
	if c.pages {
		c.version = listmeta.ResourceVersion(at, listmeta.RandomFingerprint())
	}
	r.AddPage(c.t.Context(), storage.Scope{Namespace: "shop"}, c.version, !c.pages, seen)
	c.note("list %v %s", slices.Sorted(maps.Keys(c.view)), c.version)
}

// connect watches until it is disconnected.
func (c *client) connect(r *replica) {
	if c.w != nil {
		return
	}
	if c.view == nil {
		c.list(r)
	}
	opts := metainternalversion.ListOptions{ResourceVersion: c.version, AllowWatchBookmarks: c.bookmarks}
	if c.version == "" {
		send := true
		opts.SendInitialEvents = &send
		opts.AllowWatchBookmarks = true
	}
	ctx, cancel := context.WithCancel(c.t.Context())
	w, err := r.Watch(ctx, request(everything, opts))
	switch {
	case apierrors.IsResourceExpired(err):
		cancel()
		c.note("410")
		c.view = nil
	case err != nil:
		c.t.Fatal(err)
	default:
		c.note("watch from %s", c.version)
		c.w = w
		c.cancel = cancel
	}
}

// receive processes at most n available events.
func (c *client) receive(n int) {
	for ; c.w != nil && n > 0; n-- {
		synctest.Wait()
		select {
		case e, ok := <-c.w.ResultChan():
			if !ok {
				c.disconnect()
				return
			}
			c.apply(e)
		default:
			return
		}
	}
}

func (c *client) apply(e watch.Event) {
	if s, ok := e.Object.(*metav1.Status); ok {
		if s.Code != 410 {
			c.t.Fatalf("got %+v", s)
		}
		c.note("410 in the watch")
		c.disconnect()
		c.view = nil
		return
	}
	d := e.Object.(*v1alpha1.CoreDump)
	c.note("%s %s %s", e.Type, d.Spec.PodName, d.ResourceVersion)
	switch e.Type {
	case watch.Added, watch.Modified:
		c.view[d.Spec.PodName] = true
	case watch.Deleted:
		delete(c.view, d.Spec.PodName)
	}
	if c.version != "" || e.Type == watch.Bookmark { // the initial events are complete
		c.version = d.ResourceVersion
	}
}

func (c *client) disconnect() {
	if c.w == nil {
		return
	}
	c.cancel()
	c.w = nil
	if c.version == "" {
		c.view = nil
	}
	synctest.Wait()
}

// churn adds and deletes dumps until it is stopped.
func churn(b *bucket, random *rand.Rand, stop <-chan struct{}) {
	for {
		select {
		case <-time.After(time.Duration(random.IntN(3000)) * time.Millisecond):
		case <-stop:
			return
		}
		b.change(random)
	}
}

// change adds or deletes a dump. Names are never reused.
func (b *bucket) change(random *rand.Rand) {
	if names := slices.Sorted(maps.Keys(b.names())); len(names) > 0 && random.IntN(5) < 2 {
		b.remove(names[random.IntN(len(names))])
		return
	}
	b.put(fmt.Sprint("web-", random.Uint32()))
}

// Random lists, watches and changes, with several replicas.
func TestClientsConvergeToTheStateOfTheBucket(t *testing.T) {
	for seed := range uint64(400) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			b, _ := newBucket()
			b.page = random.IntN(3)
			replicas := make([]*replica, 1+random.IntN(3))
			for i := range replicas {
				replicas[i] = newReplica(b, time.Duration(random.IntN(40)-20)*time.Second)
			}
			clients := make([]*client, 1+random.IntN(3))
			for i := range clients {
				clients[i] = &client{t: t, bucket: b, bookmarks: random.IntN(2) == 0, streams: random.IntN(3) == 0,
					pages: random.IntN(3) == 0}
			}
			stop := make(chan struct{})
			go churn(b, rand.New(rand.NewPCG(seed, 1)), stop) // also during lists
			for range 80 {
				c := clients[random.IntN(len(clients))]
				r := replicas[random.IntN(len(replicas))]
				switch random.IntN(8) {
				case 0:
					time.Sleep(time.Duration(random.IntN(9000)) * time.Millisecond)
				case 1, 2, 3:
					b.change(random)
				case 4:
					c.disconnect()
				case 5, 6:
					c.connect(r)
				case 7:
					c.receive(1 + random.IntN(3))
				}
			}
			stop <- struct{}{}
			want := slices.Sorted(maps.Keys(b.names()))
			for i, c := range clients {
				for range 3 { // the first watch can expire
					c.connect(replicas[random.IntN(len(replicas))])
					time.Sleep(time.Minute) // polls of many pages are less frequent
					c.receive(1000)
				}
				if got := slices.Sorted(maps.Keys(c.view)); !slices.Equal(got, want) {
					t.Errorf("seed %d, client %d (bookmarks %v): got %v, the bucket contains %v\n%s", seed, i,
						c.bookmarks, got, want, c.log)
				}
				c.disconnect()
			}
			time.Sleep(time.Minute) // the last polls end
		})
	}
}

// Connections of informers end after some minutes.
func TestReconnectedInformerDoesNotListAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b, _ := newBucket()
		b.put("new-0")
		replicas := []*replica{newReplica(b, 0), newReplica(b, -10*time.Second), newReplica(b, 10*time.Second)}
		c := &client{t: t, bucket: b, bookmarks: true}
		connect := func(r *replica) {
			c.connect(r)
			time.Sleep(2 * interval)
			c.receive(1000)
			c.disconnect()
		}
		for i := range 30 {
			r := replicas[i%len(replicas)]
			connect(r)
			// The previous server knows the deletions.
			b.remove(fmt.Sprint("new-", i))
			b.put("other")
			connect(r)
			// Other servers know only the additions.
			b.put(fmt.Sprint("new-", i+1))
		}
		connect(replicas[0])
		if c.lists != 1 {
			t.Errorf("%d lists, want 1: %s", c.lists, c.log)
		}
		if got, want := slices.Sorted(maps.Keys(c.view)), slices.Sorted(maps.Keys(b.names())); !slices.Equal(got,
			want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}
