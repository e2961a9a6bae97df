// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"fmt"
	"net/url"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/storagetest"
)

// record stores a crash record. With the same arguments, put stores the dump of the crash.
func (f *fixture) record(ns, pod string, minutes int, core v1alpha1.CoreStatus) storage.Key {
	f.t.Helper()
	at := now.Add(-time.Duration(minutes) * time.Minute)
	c := &v1alpha1.PodCrash{
		Spec: v1alpha1.CoreDumpSpec{PodName: pod, PodUID: pod + "-uid", NamespaceUID: ns + "-1", ContainerName: "app",
			Process: v1alpha1.Process{Executable: "/usr/bin/server", SignalName: "SIGSEGV", Time: metav1.NewTime(at)}},
		Status: v1alpha1.PodCrashStatus{Core: core},
	}
	k := storage.Key{Namespace: ns, Pod: pod, Container: "app", ID: storage.NewID(at, ns, pod, "app", pod+"-uid", fmt.Sprint(minutes))}
	stored := storage.NewCrashes(f.store)
	put := stored.Put
	if core.State == v1alpha1.CoreStored {
		put = stored.PutCore
	}
	if err := put(f.t.Context(), storage.CrashKey{Namespace: ns, Owner: ns + "-1", ID: k.ID, PodHash: storage.HashPod(pod)}, c); err != nil {
		f.t.Fatal(err)
	}
	return k
}

var pending = v1alpha1.CoreStatus{State: v1alpha1.CorePending}

// crashes lists PodCrashes and returns their names and states.
func (f *fixture) crashes(user, path string) (crashes []string) {
	f.t.Helper()
	var list v1alpha1.PodCrashList
	f.get(user, path, &list)
	for _, c := range list.Items {
		crashes = append(crashes, strings.TrimSpace(fmt.Sprint(c.Name, " ", c.Status.Core.State, " ", c.Status.Core.Reason)))
	}
	return crashes
}

func TestEachCrashIsOneObjectWhateverBecameOfItsCore(t *testing.T) {
	t.Parallel()
	f := start(t)
	released := f.put("shop", "web-0", "app", 50, []byte("core")) // has no crash record
	waiting := f.record("shop", "web-1", 40, pending)
	dropped := f.record("shop", "web-0", 30, v1alpha1.CoreStatus{State: v1alpha1.CoreMissing, Reason: "rate-limit"})
	stored := f.record("shop", "web-1", 20, pending)
	f.put("shop", "web-1", "app", 20, []byte("core"))
	f.record("shop", "web-1", 20, v1alpha1.CoreStatus{State: v1alpha1.CoreStored})
	f.record("bank", "web-1", 10, pending)
	want := []string{stored.Name() + " Stored", dropped.Name() + " Missing rate-limit", waiting.Name() + " Pending", released.Name() + " Stored"}
	if got := f.crashes("admin", shopCrashes); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	for selector, want := range map[string][]string{
		"spec.podName=web-0":             {want[1], want[3]},
		"status.core.state=Pending":      {want[2]},
		"metadata.name=" + stored.Name(): {want[0]},
		"spec.podUID!=web-0-uid":         {want[0], want[2]},
		"spec.podName=web-2":             nil,
		"metadata.name=web-0":            nil,
	} {
		if got := f.crashes("admin", shopCrashes+"?fieldSelector="+url.QueryEscape(selector)); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", selector, got, want)
		}
	}
	f.fails("admin", shopCrashes+"?fieldSelector=status.core.state%3Dpending", 400, "Pending, Stored or Missing")
	f.fails("admin", shopCrashes+"?fieldSelector=status.truncated%3Dtrue", 400, "status.core.state")
	f.fails("admin", shopCrashes+"/web-0", 404)
	f.fails("admin", shopCrashes+"/"+strings.Replace(stored.Name(), "web-1", "web-0", 1), 404)

	before := len(f.store.Calls())
	if got := f.names("admin", shopDumps); len(got) != 2 {
		t.Errorf("coredumps: %q", got)
	}
	for _, c := range f.store.Calls()[before:] {
		if strings.Contains(c.Key, "_crashes") {
			t.Errorf("a list of dumps sends %v", c)
		}
	}
	f.remove(stored)
	if got := f.crashes("admin", shopCrashes); got[0] != stored.Name()+" Missing deleted" {
		t.Errorf("after the dump was deleted: %q", got)
	}
}

func TestPagesOfCrashesNeedOneList(t *testing.T) {
	t.Parallel()
	f := start(t)
	var want []string
	for i := range 7 {
		if i%2 == 0 {
			want = append(want, f.put("shop", fmt.Sprint("web-", i), "app", i, nil).Name()+" Stored")
		} else {
			want = append(want, f.record("bank", fmt.Sprint("web-", i), i, pending).Name()+" Pending")
		}
	}
	var got []string
	for token, more := "", true; more; more = token != "" {
		var page v1alpha1.PodCrashList
		f.get("admin", api+"/podcrashes?limit=3&continue="+url.QueryEscape(token), &page)
		for _, c := range page.Items {
			got = append(got, fmt.Sprint(c.Name, " ", c.Status.Core.State))
		}
		token = page.Continue
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	lists := slices.DeleteFunc(f.store.Calls(), func(c storagetest.Call) bool { return c != storagetest.Call{Op: storagetest.OpList, Key: "_crashes/"} })
	if len(lists) != 1 {
		t.Errorf("the crashes are listed %d times for three pages", len(lists))
	}
}

func TestWatchReportsWhatBecameOfTheCore(t *testing.T) {
	t.Parallel()
	f := start(t, func(c *Config) { c.RecordCacheSize = 0 }) // the watch does not depend on the cache
	f.allow(grant{"tenant", "list", "podcrashes", "shop", ""}, grant{"tenant", "watch", "podcrashes", "shop", ""})
	for _, user := range []string{"admin", "tenant"} {
		pod := "web-" + user
		w := f.watch(user, shopCrashes+"?resourceVersion="+f.version(user, shopCrashes))
		crash := f.record("shop", pod, 9, pending)
		w.expects("ADDED " + crash.Name())
		f.put("shop", pod, "app", 9, []byte("core"))
		w.expects("MODIFIED " + crash.Name())
		f.record("shop", pod, 9, v1alpha1.CoreStatus{State: v1alpha1.CoreStored}) // changes nothing
		f.remove(crash)
		w.expects("MODIFIED " + crash.Name())
		w.expects("ADDED " + f.record("shop", pod, 8, pending).Name())
	}
}

// After a new list, the informer for JavaScript ignores objects with an unchanged version.
func TestEachStateOfACrashHasItsOwnVersion(t *testing.T) {
	t.Parallel()
	f := start(t)
	bucket := f.store.Bucket.(*storagetest.Memory)
	crash := f.record("shop", "web-0", 9, pending)
	seen := map[string]v1alpha1.CoreState{}
	expect := func(want v1alpha1.CoreState) {
		t.Helper()
		for key := range bucket.Content() {
			bucket.SetTime(key, now) // a small core is stored within a second
		}
		var c v1alpha1.PodCrash
		f.get("admin", shopCrashes+"/"+crash.Name(), &c)
		if c.Status.Core.State != want || seen[c.ResourceVersion] != "" {
			t.Errorf("the core is %s in version %s, want %s in none of %v", c.Status.Core.State, c.ResourceVersion, want, seen)
		}
		seen[c.ResourceVersion] = want
	}
	expect(v1alpha1.CorePending)
	f.put("shop", "web-0", "app", 9, []byte("core"))
	f.record("shop", "web-0", 9, v1alpha1.CoreStatus{State: v1alpha1.CoreStored})
	expect(v1alpha1.CoreStored)
	f.remove(crash)
	expect(v1alpha1.CoreMissing)
}

func TestWatchBeginsAtTheVersionOfARecentCrash(t *testing.T) {
	t.Parallel()
	f := start(t)
	running := f.watch("admin", shopCrashes)
	crash := f.put("shop", "web-0", "app", 9, []byte("core"))
	running.expects("ADDED " + crash.Name())
	w := f.watch("admin", shopCrashes+"?resourceVersion="+f.version("admin", shopCrashes+"/"+crash.Name()))
	f.remove(crash)
	w.expects("ADDED "+crash.Name(), "DELETED "+crash.Name())
}

// The tenant reads the crash before the dump exists, and never that of another tenant.
func TestTenantSeesOnlyCrashesOfTheCurrentNamespace(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.allow(grant{"tenant", "list", "podcrashes", "shop", ""}, grant{"tenant", "get", "podcrashes", "shop", ""})
	crash := f.record("shop", "web-0", 9, pending)
	if got, want := f.crashes("tenant", shopCrashes), []string{crash.Name() + " Pending"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	f.get("tenant", shopCrashes+"/"+crash.Name(), &v1alpha1.PodCrash{})
	f.fails("tenant", api+"/namespaces/bank/podcrashes", 403)

	f.kube.recreate(t, "shop", "shop-2")
	before := len(f.store.Calls())
	if got := f.crashes("tenant", shopCrashes); len(got) != 0 {
		t.Errorf("the new owner of the namespace sees %q", got)
	}
	f.fails("tenant", shopCrashes+"/"+crash.Name(), 404)
	for _, c := range f.store.Calls()[before:] {
		if strings.Contains(c.Key, "_crashes") && !strings.HasPrefix(c.Key, "_crashes/shop/shop-2/") {
			t.Errorf("%s %s for a tenant of another namespace", c.Op, c.Key)
		}
	}
	if got := f.crashes("admin", shopCrashes); len(got) != 1 {
		t.Errorf("the administrator sees %q", got)
	}
	f.get("admin", shopCrashes+"/"+crash.Name(), &v1alpha1.PodCrash{})
}

func TestUnidentifiedCrashesAreNotServed(t *testing.T) {
	t.Parallel()
	f := start(t)
	k := storage.CrashKey{Namespace: storage.UnknownNamespace, Owner: "node-1", ID: storage.NewID(now, "x")}
	c := &v1alpha1.PodCrash{Spec: v1alpha1.CoreDumpSpec{PodName: "node-1", ContainerName: storage.UnknownContainer}, Status: v1alpha1.PodCrashStatus{Core: pending}}
	if err := storage.NewCrashes(f.store).Put(t.Context(), k, c); err != nil {
		t.Fatal(err)
	}
	if got := f.crashes("admin", api+"/podcrashes"); len(got) != 0 {
		t.Errorf("got %q", got)
	}
	for _, ns := range []string{"_unknown", "_crashes"} {
		f.fails("admin", api+"/namespaces/"+ns+"/podcrashes/node-1.unknown."+k.ID, 404)
	}
	for _, c := range f.store.Calls() {
		if c.Op == storagetest.OpOpen && strings.HasPrefix(c.Key, storage.UnknownNamespace) {
			t.Errorf("%s is read", c.Key)
		}
	}
}
