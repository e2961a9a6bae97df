// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"context"
	"fmt"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"example.io/coredump/pkg/generated/clientset/versioned"
	"example.io/coredump/pkg/generated/informers/externalversions"
	"example.io/coredump/pkg/storage"
)

func TestNewCrashModifiesItsGroup(t *testing.T) {
	t.Parallel()
	const selector = "fieldSelector=spec.workload%21%3Dpod%2Fother-0"
	for _, user := range []string{"admin", "tenant"} {
		f := start(t)
		f.allow(grant{"tenant", "list", "crashgroups", "shop", ""}, grant{"tenant", "watch", "crashgroups", "shop", ""})
		f.record("shop", "web-0", 90, pending)
		f.record("shop", "other-0", 90, pending)
		group := f.groupOf("admin", "shop", "pod/web-0").Name
		w := f.watch(user, shopGroups+"?"+selector+"&resourceVersion="+f.version(user, shopGroups))
		f.record("shop", "other-0", 80, pending)
		f.record("shop", "web-0", 80, pending)
		w.expects("MODIFIED " + group)
		f.put("shop", "web-0", "app", 80, []byte("core"))
		w.expects("MODIFIED " + group)
		f.record("shop", "web-1", 9, pending)
		w.expects("ADDED " + f.groupOf("admin", "shop", "pod/web-1").Name)
	}
}

// "kubectl get -w" does not list again if its watch cannot begin.
func TestWatchBeginsWithGroupsThatHaveChangedSinceTheList(t *testing.T) {
	t.Parallel()
	for _, options := range []string{"", "?limit=1"} {
		f := start(t)
		f.record("shop", "web-0", 90, pending)
		f.record("shop", "web-1", 90, pending)
		version := f.version("admin", shopGroups+options)
		f.record("shop", "web-0", 80, pending)
		f.watch("admin", shopGroups+"?resourceVersion="+version).expects("MODIFIED " + f.groupOf("admin", "shop", "pod/web-0").Name)
	}
}

// The client uses WatchList, or a list and a watch.
func TestInformersOfGroups(t *testing.T) {
	t.Parallel()
	for name, tweak := range map[string]func(*metav1.ListOptions){
		"WatchList": func(*metav1.ListOptions) {},
		"List":      withoutWatchList,
	} {
		t.Run(name, func(t *testing.T) {
			f := start(t)
			f.record("shop", "web-0", 9, pending)
			f.record("bank", "web-0", 9, pending)
			client, err := versioned.NewForConfig(f.clientConfig())
			if err != nil {
				t.Fatal(err)
			}
			factory := externalversions.NewSharedInformerFactoryWithOptions(client, 0, externalversions.WithTweakListOptions(tweak))
			groups := factory.Coredump().V1alpha1().CrashGroups()
			groups.Informer()
			ctx, stop := context.WithCancel(t.Context())
			factory.Start(ctx.Done())
			defer factory.Shutdown()
			defer stop()
			factory.WaitForCacheSync(ctx.Done())
			has := func(want string) func() bool {
				return func() bool {
					all, err := groups.Lister().CrashGroups("shop").List(labels.Everything())
					if err != nil {
						t.Fatal(err)
					}
					counts := map[string]int64{}
					for _, g := range all {
						counts[g.Spec.Workload] = g.Status.Count
					}
					return fmt.Sprint(counts) == want
				}
			}
			f.eventually("the group", has("map[pod/web-0:1]"))
			f.record("shop", "web-0", 8, pending)
			f.record("shop", "web-1", 8, pending)
			f.eventually("the new crashes", has("map[pod/web-0:2 pod/web-1:1]"))
		})
	}
}

func TestDamagedObjectsDoNotHideOtherGroups(t *testing.T) {
	f := start(t)
	put := func(key string) {
		if _, err := f.store.Put(t.Context(), key, strings.NewReader("{"), storage.PutOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	f.record("shop", "web-0", 9, pending)
	f.record("bank", "web-0", 9, pending)
	put("_crashes/shop/shop-1/" + storage.NewID(now, "damaged") + "." + storage.HashPod("web-0") + ".json")
	if got := f.groups("admin", shopGroups); len(got) != 1 {
		t.Errorf("with a damaged crash: %q", got)
	}
	const history = "_gc/history/shop/shop-1/0000000001.json"
	put(history)
	// Without the history, old bugs would seem to be new.
	f.fails("admin", shopGroups, 500, history)
	f.fails("admin", shopGroups+"?watch=true", 500, history)
	before := f.metric("coredump_apiserver_unreadable_records_total")
	if got := f.groups("admin", api+"/crashgroups"); len(got) != 1 || !strings.HasPrefix(got[0], "bank ") {
		t.Errorf("with a damaged history: %q", got)
	}
	if f.metric("coredump_apiserver_unreadable_records_total") == before {
		t.Error("the damaged history is not reported")
	}
	w := f.watch("admin", api+"/crashgroups?resourceVersion="+f.version("admin", api+"/crashgroups"))
	f.record("bank", "web-1", 8, pending)
	w.expects("ADDED " + f.groupOf("admin", "bank", "pod/web-1").Name)
}
