// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pollwatch

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/registry/access"
	"example.io/coredump/pkg/registry/listmeta"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
)

// bucket is a Source in memory.
type bucket struct {
	mu       sync.Mutex
	records  map[string]time.Time // time of creation by key
	lists    int                  // number of list requests
	duration time.Duration        // of a list
	page     int                  // records in a page, or 0 for all
	err      error                // of lists
	uncached bool                 // Deleted knows only the keys
	uid      string               // of the namespace
}

func (b *bucket) put(names ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, n := range names {
		if k := keyOf(n).Record(); b.records[k].IsZero() { // records never change
			b.records[k] = time.Now()
		}
	}
}

func (b *bucket) remove(names ...string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, n := range names {
		delete(b.records, keyOf(n).Record())
	}
}

// version returns the resource version of a list without pages.
func (b *bucket) version() string {
	b.mu.Lock()
	defer b.mu.Unlock()
	var set listmeta.RecordSet
	for k := range b.records {
		set.Add(k)
	}
	return listmeta.ResourceVersion(time.Now(), set.Fingerprint())
}

func (b *bucket) countLists() int {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.lists
}

var crash = time.Date(2026, 7, 1, 12, 0, 0, 0, time.UTC)

func keyOf(pod string) storage.Key {
	return storage.Key{Namespace: "shop", Pod: pod, Container: "app", ID: storage.NewID(crash, pod)}
}

func (b *bucket) Records(ctx context.Context, _ storage.Scope, _ string) iter.Seq2[storage.Object, error] {
	return func(yield func(storage.Object, error) bool) {
		select {
		case <-time.After(b.duration):
		case <-ctx.Done():
			yield(storage.Object{}, ctx.Err())
			return
		}
		b.mu.Lock()
		b.lists++
		err := b.err
		b.mu.Unlock()
		if err != nil {
			yield(storage.Object{}, err)
			return
		}
		for after, more := "", true; more; {
			var page []storage.Object
			page, more = b.next(after)
			for _, l := range page {
				after = l.Key
				if !yield(l, nil) {
					return
				}
			}
			if more {
				time.Sleep(100 * time.Millisecond)
			}
		}
	}
}

// next returns the page after a key, and whether more records follow.
func (b *bucket) next(after string) (page []storage.Object, more bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, k := range slices.Sorted(maps.Keys(b.records)) {
		if k <= after {
			continue
		}
		if b.page > 0 && len(page) == b.page {
			return page, true
		}
		page = append(page, storage.Object{Key: k, ETag: fmt.Sprint(b.records[k]), LastModified: b.records[k]})
	}
	return page, false
}

// names returns the names of the pods that have dumps.
func (b *bucket) names() map[string]bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	names := map[string]bool{}
	for record := range b.records {
		k, _ := storage.ParseKey(record)
		names[k.Pod] = true
	}
	return names
}

func (b *bucket) ReadAll(_ context.Context, objects []storage.Object) iter.Seq2[storage.ListedDump, error] {
	return func(yield func(storage.ListedDump, error) bool) {
		for _, obj := range objects {
			l := listed(obj)
			b.mu.Lock()
			if b.records[obj.Key].IsZero() {
				l = storage.ListedDump{Err: storage.ErrNotFound}
			}
			b.mu.Unlock()
			if !yield(l, nil) {
				return
			}
		}
	}
}

func (b *bucket) Deleted(obj storage.Object) (storage.ListedDump, bool) {
	return listed(obj), !b.uncached
}

func listed(obj storage.Object) storage.ListedDump {
	k, _ := storage.ParseKey(obj.Key)
	return storage.ListedDump{Key: k, Object: obj, Record: storage.PartialRecord(k), NamespaceUID: "shop-1"}
}

func (b *bucket) inView(storage.Bucket) Source[v1alpha1.CoreDump] { return b }

// noIndex lets each poll list the bucket.
type noIndex struct{ version atomic.Uint64 }

func (x *noIndex) View(_ context.Context, _ string, _ journal.Freshness) (storage.Bucket, journal.Version, error) {
	return nil, journal.Version{Listing: x.version.Add(1)}, nil
}

func (*noIndex) UntilCheck() time.Duration { return interval }

const interval = 5 * time.Second

func newBucket() (*bucket, *Hub[v1alpha1.CoreDump]) {
	b := &bucket{records: map[string]time.Time{}, uid: "shop-1"}
	return b, NewHub(Config[v1alpha1.CoreDump]{
		Source: b, InView: b.inView, Index: &noIndex{}, Interval: interval,
		TenantView: func(context.Context, string) (access.WatchView, error) {
			b.mu.Lock()
			defer b.mu.Unlock()
			return access.WatchView{NamespaceUID: b.uid}, nil
		},
		Unreadable: func(context.Context, string, error) {},
	})
}

func request(view access.WatchView, opts metainternalversion.ListOptions) Request[v1alpha1.CoreDump] {
	return Request[v1alpha1.CoreDump]{
		Scope: storage.Scope{Namespace: "shop"}, View: view, Options: &opts,
		New: func() runtime.Object { return &v1alpha1.CoreDump{} },
		Initial: func(dumps iter.Seq2[*v1alpha1.CoreDump, error]) iter.Seq2[runtime.Object, error] {
			return func(yield func(runtime.Object, error) bool) {
				for d, err := range dumps {
					if !yield(d.DeepCopy(), err) {
						return
					}
				}
			}
		},
		Events: func(_ context.Context, b *Batch[v1alpha1.CoreDump]) (events []watch.Event, err error) {
			for _, c := range b.Changes {
				events = append(events, watch.Event{Type: c.Type, Object: c.Record.DeepCopy()})
			}
			return events, nil
		},
		Status: func(err error) error {
			if s := apierrors.APIStatus(nil); errors.As(err, &s) {
				return err
			}
			return apierrors.NewServiceUnavailable(err.Error())
		},
	}
}

var everything = access.WatchView{All: true}

func mustWatch(t *testing.T, h *Hub[v1alpha1.CoreDump], view access.WatchView, opts metainternalversion.ListOptions) watch.Interface {
	t.Helper()
	w, err := h.Watch(t.Context(), request(view, opts))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(w.Stop)
	return w
}

// next returns the next event as text, or "end".
func next(w watch.Interface) string {
	e, ok := <-w.ResultChan()
	if !ok {
		return "end"
	}
	switch o := e.Object.(type) {
	case *v1alpha1.CoreDump:
		return fmt.Sprint(e.Type, " ", o.Spec.PodName)
	case *metav1.Status:
		return fmt.Sprint(e.Type, " ", o.Code)
	}
	return fmt.Sprintf("%T", e.Object)
}

// wants fails the test unless the next events are the given ones.
func wants(t *testing.T, w watch.Interface, want ...string) {
	t.Helper()
	for _, line := range want {
		if got := next(w); got != line {
			t.Fatalf("got %q, want %q", got, line)
		}
	}
}
