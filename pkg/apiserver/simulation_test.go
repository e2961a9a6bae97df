// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"fmt"
	"io"
	"iter"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	metainternalversion "k8s.io/apimachinery/pkg/apis/meta/internalversion"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/apiserver/pkg/authorization/authorizerfactory"
	"k8s.io/apiserver/pkg/registry/rest"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/journal"
	"example.io/coredump/pkg/storage/recordcache"
	"example.io/coredump/pkg/storage/storagetest"
	"example.io/coredump/pkg/util/budget"
	"example.io/coredump/test/required"
)

// pricedBucket adds up the prices of its requests in Amazon S3. Each page of a list takes 100 ms.
type pricedBucket struct {
	storage.Bucket
	lists, puts, reads atomic.Int64
}

// monthly returns the dollars for the requests since the last call, if they took the duration and
// continue for a month.
func (b *pricedBucket) monthly(d time.Duration) float64 {
	dollars := (0.005*float64(b.lists.Swap(0)+b.puts.Swap(0)) + 0.0004*float64(b.reads.Swap(0))) / 1000
	return dollars * 30 * 24 / d.Hours()
}

func (b *pricedBucket) Put(ctx context.Context, key string, r io.Reader, opts storage.PutOptions) (storage.Object, error) {
	if strings.HasPrefix(key, journal.Prefix) { // the others do not depend on watches
		b.puts.Add(1)
	}
	return b.Bucket.Put(ctx, key, r, opts)
}

func (b *pricedBucket) Open(ctx context.Context, key, etag string, offset, length int64) (io.ReadCloser, error) {
	b.reads.Add(1)
	return b.Bucket.Open(ctx, key, etag, offset, length)
}

func (b *pricedBucket) Stat(ctx context.Context, key string) (storage.Object, error) {
	b.reads.Add(1)
	obj, err := b.Bucket.Stat(ctx, key)
	if err != nil { // the driver confirms that the object is missing
		b.lists.Add(1)
	}
	return obj, err
}

func (b *pricedBucket) List(ctx context.Context, prefix, after string) iter.Seq2[storage.Object, error] {
	return inPages(b, b.Bucket.List(ctx, prefix, after))
}

func (b *pricedBucket) ListDirs(ctx context.Context, prefix, after string) iter.Seq2[string, error] {
	return inPages(b, b.Bucket.ListDirs(ctx, prefix, after))
}

func inPages[T any](b *pricedBucket, list iter.Seq2[T, error]) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		request := func() {
			b.lists.Add(1)
			time.Sleep(100 * time.Millisecond)
		}
		request()
		n := 0
		for item, err := range list {
			if !yield(item, err) {
				return
			}
			if n++; n%1000 == 0 {
				request()
			}
		}
	}
}

// simulation contains servers without HTTP, for tests in which hours pass.
type simulation struct {
	*fixture // writes records without a journal, as the nodes of release 21d51f4 do
	bucket   *pricedBucket
	memory   *budget.Budget // of the next replica
}

// simulate runs a test with the simulated time of package synctest.
func simulate(t *testing.T, test func(*testing.T, *simulation)) {
	newSimulation := func(t *testing.T) *simulation {
		bucket := &pricedBucket{Bucket: &storagetest.Memory{}}
		f := &fixture{t: t, store: &storagetest.Faulty{Bucket: bucket}, dumps: storage.NewDumps(bucket)}
		f.kube = newNamespaces(t, namespace("shop", "shop-1"), namespace("bank", "bank-1"), namespace(metav1.NamespaceSystem, "cluster"))
		return &simulation{fixture: f, bucket: bucket}
	}
	// The compressors that all servers share must not be created in simulated time.
	s := newSimulation(t)
	s.record("shop", "web-0", 1, pending)
	s.list(s.replica()["crashgroups"], "")
	var long recordcache.List[int]
	for i := range 1000 {
		long.Add(i)
	}
	synctest.Test(t, func(t *testing.T) {
		t.Cleanup(func() { time.Sleep(time.Hour) }) // until the work in the background has ended
		test(t, newSimulation(t))
	})
}

// replica returns the resources of a new server with the default settings.
func (s *simulation) replica() map[string]rest.Storage {
	c := Config{Generic: NewGenericConfig(), Namespaces: s.kube.Namespaces(), WatchInterval: 5 * time.Second, Now: func() time.Time { return now }}
	c.Generic.Authorization.Authorizer = authorizerfactory.NewAlwaysDenyAuthorizer() // users are tenants
	index := journal.NewIndex(s.bucket, c.WatchInterval, s.memory)
	dumps := storage.NewDumps(s.bucket)
	dumps.LimitCache(128 << 20)
	dumps.SetBudget(s.memory)
	return c.resources(dumps.Identified(), index, nil)
}

// node returns a fixture that writes records with a new journal.
func (s *simulation) node() *fixture {
	w := journal.NewWriter(s.bucket)
	return &fixture{t: s.t, store: &storagetest.Faulty{Bucket: w}, dumps: storage.NewDumps(w)}
}

// list returns the metadata of a page of 500 objects of all namespaces.
func (s *simulation) list(r rest.Storage, token string) metav1.ListInterface {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.t.Context(), time.Minute) // the default of API servers
	defer cancel()
	list, err := r.(rest.Lister).List(ctx, &metainternalversion.ListOptions{Limit: 500, Continue: token})
	required.NoError(s.t, err)
	return list.(metav1.ListInterface)
}

// simulatedWatch is a watch of all namespaces.
type simulatedWatch struct {
	watch.Interface
	t testing.TB
}

// listAndWatch does what Argo CD does with each resource.
func (s *simulation) listAndWatch(r rest.Storage) simulatedWatch {
	s.t.Helper()
	page := s.list(r, "")
	for page.GetContinue() != "" {
		page = s.list(r, page.GetContinue())
	}
	return s.watchFrom(r, page.GetResourceVersion())
}

func (s *simulation) watchFrom(r rest.Storage, version string) simulatedWatch {
	s.t.Helper()
	w, err := r.(rest.Watcher).Watch(s.t.Context(), &metainternalversion.ListOptions{ResourceVersion: version})
	required.NoError(s.t, err)
	return simulatedWatch{w, s.t}
}

// expects fails the test unless the next event arrives before the deadline, and contains the text.
// Crashes also have the state of their core, and groups their numbers of crashes and dumps.
func (w simulatedWatch) expects(deadline time.Time, want string) {
	w.t.Helper()
	select {
	case e := <-w.ResultChan():
		got := fmt.Sprintf("%s %v", e.Type, e.Object)
		switch o := e.Object.(type) {
		case *v1alpha1.PodCrash:
			got = fmt.Sprint(e.Type, " ", o.Name, " ", o.Status.Core.State)
		case *v1alpha1.CrashGroup:
			got = fmt.Sprint(e.Type, " ", o.Spec.Workload, " ", o.Status.Count, " ", o.Status.Dumps)
		case metav1.Object:
			got = fmt.Sprint(e.Type, " ", o.GetName())
		}
		if !strings.Contains(got, want) {
			w.t.Fatalf("got the event %q, want %q", got, want)
		}
	case <-time.After(time.Until(deadline)):
		w.t.Fatalf("the event %q did not arrive in time", want)
	}
}

func in(d time.Duration) time.Time { return time.Now().Add(d) }
