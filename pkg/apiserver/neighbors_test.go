// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/test/required"
)

// setCrash stores a crash of a pod of a StatefulSet in the namespace shop.
func (f *fixture) setCrash(pod string, age time.Duration) (*v1alpha1.PodCrash, storage.Object) {
	f.t.Helper()
	c := jobCrash("", "", "bug")
	c.Spec.PodName = pod
	c.Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: pod[:strings.LastIndex(pod, "-")]}
	c.Spec.Process.Time = metav1.NewTime(now.Add(-age))
	k := storage.CrashKey{Namespace: "shop", Owner: "shop-1", ID: storage.NewID(now.Add(-age), pod), PodHash: storage.HashPod(pod)}
	required.NoError(f.t, storage.NewCrashes(f.store).Put(f.t.Context(), k, c))
	c.Name = pod + ".app." + k.ID
	return c, storage.Object{Key: k.Record()}
}

func TestListsForOneWorkloadDoNotReadItsNeighbors(t *testing.T) {
	t.Parallel()
	f := start(t)
	counted, own := f.setCrash("web-0", 3*time.Hour)
	_, neighbor := f.setCrash("db-0", 3*time.Hour)
	h, err := history.Load(t.Context(), f.store, "shop", "shop-1")
	required.NoError(t, err)
	_, err = h.Add(t.Context(), storage.NewCrashes(f.store), slices.Values([]storage.Object{own, neighbor}), func(storage.ListedCrash) bool { return true })
	required.NoError(t, err)
	required.NoError(t, h.Save(t.Context(), f.store, "cluster", history.Limits{}))
	f.setCrash("db-0", time.Hour)
	again, _ := f.setCrash("web-0", 2*time.Hour)
	newPod, _ := f.setCrash("web-1", time.Hour)

	before := len(f.store.Calls())
	group := crashgroup.Name(counted)
	for _, selector := range []string{"status.workload=statefulset/web", "status.group=" + group, "spec.owner.name=web"} {
		got := f.names("admin", shopCrashes+"?fieldSelector="+url.QueryEscape(selector))
		if want := []string{"shop/" + newPod.Name, "shop/" + again.Name, "shop/" + counted.Name}; !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", selector, got, want)
		}
	}
	var named v1alpha1.CrashGroup
	f.get("admin", shopGroups+"/"+group, &named)
	if selected := f.groupOf("admin", "shop", "statefulset/web"); selected.Status.Count != 3 || named.Status.Count != 3 {
		t.Errorf("the group has %d crashes in a list and %d by name, want 3", selected.Status.Count, named.Status.Count)
	}
	if got, want := f.groups("admin", shopGroups+"?fieldSelector=spec.workload.name%3Dweb"), []string{"shop statefulset/web 3 0"}; !slices.Equal(got, want) {
		t.Errorf("groups of the workloads with the name web: got %q, want %q", got, want)
	}
	f.fails("admin", shopGroups+"/web-0123456789", 404)
	for _, c := range f.store.Calls()[before:] {
		if strings.Contains(c.Key, storage.HashPod("db-0")) {
			t.Errorf("got the request %v, want none for the records of the neighbor", c)
		}
	}
	if got, want := f.groups("admin", shopGroups), []string{"shop statefulset/db 2 0", "shop statefulset/web 3 0"}; !slices.Equal(got, want) {
		t.Errorf("all groups afterwards: got %q, want %q", got, want)
	}

	// A watch must be able to continue from these lists.
	crashes := shopCrashes + "?fieldSelector=status.workload%3Dstatefulset/web"
	groups := shopGroups + "?fieldSelector=spec.workload%3Dstatefulset/web"
	ofCrashes := f.watch("admin", crashes+"&resourceVersion="+f.version("admin", crashes))
	ofGroups := f.watch("admin", groups+"&resourceVersion="+f.version("admin", groups))
	newest, _ := f.setCrash("web-0", time.Minute)
	ofCrashes.expects("ADDED " + newest.Name)
	ofGroups.expects("MODIFIED " + group)
}
