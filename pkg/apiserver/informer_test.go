// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/sharding"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"example.io/coredump/pkg/generated/clientset/versioned"
	"example.io/coredump/pkg/generated/informers/externalversions"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

// clientConfig returns the configuration of a client that prefers protobuf, as many controllers do.
func (f *fixture) clientConfig() *rest.Config {
	return &rest.Config{
		Host: f.url, BearerToken: "admin", Dial: transport(f.t, true).DialContext, Insecure: true,
		AcceptContentTypes: runtime.ContentTypeProtobuf + "," + runtime.ContentTypeJSON,
		ContentType:        runtime.ContentTypeProtobuf,
	}
}

// withoutWatchList changes the requests of informers as a server does that does not support
// WatchList.
func withoutWatchList(o *metav1.ListOptions) {
	if o.SendInitialEvents != nil {
		o.SendInitialEvents = nil
		o.ResourceVersionMatch = "unknown"
	}
}

// The test uses the informers of the generated client, with and without WatchList.
func TestInformers(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		name  string
		tweak externalversions.SharedInformerOption
	}{
		{"all", externalversions.WithTweakListOptions(func(*metav1.ListOptions) {})},
		{"one namespace", externalversions.WithNamespace("shop")},
		{"without WatchList", externalversions.WithTweakListOptions(withoutWatchList)},
	} {
		t.Run(test.name, func(t *testing.T) {
			f := start(t)
			keys := putSome(f)[1:] // of shop
			client, err := versioned.NewForConfig(f.clientConfig())
			if err != nil {
				t.Fatal(err)
			}
			factory := externalversions.NewSharedInformerFactoryWithOptions(client, 0, test.tweak)
			dumps := factory.Coredump().V1alpha1().CoreDumps()
			pods := factory.Coredump().V1alpha1().CoreDumpEndpoints()
			var deleted atomic.Int32
			if _, err := dumps.Informer().AddEventHandler(cache.ResourceEventHandlerFuncs{DeleteFunc: func(any) { deleted.Add(1) }}); err != nil {
				t.Fatal(err)
			}
			pods.Informer()
			ctx, stop := context.WithCancel(t.Context())
			factory.Start(ctx.Done())
			defer factory.Shutdown()
			defer stop()
			for informer, ok := range factory.WaitForCacheSync(t.Context().Done()) {
				if !ok {
					t.Fatalf("%v is not in sync", informer)
				}
			}
			has := func(want ...storage.Key) func() bool {
				return func() bool {
					got, err := dumps.Lister().CoreDumps("shop").List(labels.Everything())
					if err != nil {
						t.Fatal(err)
					}
					var names, wanted []string
					counts := map[string]int64{}
					for _, d := range got {
						names = append(names, d.Name)
					}
					for _, k := range want {
						wanted = append(wanted, k.Name())
						counts[k.Pod]++
					}
					slices.Sort(names)
					slices.Sort(wanted)
					if !slices.Equal(names, wanted) {
						return false
					}
					sums, err := pods.Lister().CoreDumpEndpoints("shop").List(labels.Everything())
					if err != nil {
						t.Fatal(err)
					}
					for _, s := range sums {
						if s.Status.Count != counts[s.Name] {
							return false
						}
						delete(counts, s.Name)
					}
					return len(counts) == 0
				}
			}
			f.eventually("the initial objects", has(keys...))
			keys = append(keys, f.put("shop", "web-0", "app", 1, []byte("core")),
				f.put("shop", "web-3", "app", 1, []byte("core")))
			f.eventually("the new objects", has(keys...))
			f.remove(keys[0], keys[len(keys)-1])
			keys = keys[1 : len(keys)-1]
			f.eventually("the remaining objects", has(keys...))
			// The informer calls its handlers after it has updated the lister.
			f.eventually("two calls of DeleteFunc", func() bool { return deleted.Load() == 2 })
		})
	}
}

// The server ignores shardSelector, so each informer filters the objects by itself.
func TestShardedInformersShareTheDumps(t *testing.T) {
	t.Parallel()
	for name, tweak := range map[string]func(*metav1.ListOptions){
		"WatchList": func(*metav1.ListOptions) {},
		"List":      withoutWatchList,
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t)
			var want []string
			put := func(pod string) {
				for i := range 16 {
					want = append(want, f.put("shop", pod, "app", i+1, []byte("core")).Name())
				}
				slices.Sort(want)
			}
			put("web-0")
			client, err := versioned.NewForConfig(f.clientConfig())
			required.NoError(t, err)
			var shards []cache.Store
			for i := range 2 {
				selector, err := sharding.NewShardRangeSelector("object.metadata.uid", i, 2)
				required.NoError(t, err)
				factory := externalversions.NewSharedInformerFactoryWithOptions(client, 0,
					externalversions.WithShardSelector(selector), externalversions.WithTweakListOptions(tweak))
				shards = append(shards, factory.Coredump().V1alpha1().CoreDumps().Informer().GetStore())
				factory.StartWithContext(t.Context())
				t.Cleanup(factory.Shutdown)
			}
			eachOnce := func() bool {
				var got []string
				for _, key := range slices.Concat(shards[0].ListKeys(), shards[1].ListKeys()) {
					got = append(got, strings.TrimPrefix(key, "shop/"))
				}
				slices.Sort(got)
				return slices.Equal(got, want)
			}
			f.eventually("each listed dump in one shard", eachOnce)
			put("web-1")
			f.eventually("each new dump in one shard", eachOnce)
		})
	}
}
