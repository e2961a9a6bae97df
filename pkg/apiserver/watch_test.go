// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

func TestWatchBeginsAtTheVersionOfAList(t *testing.T) {
	t.Parallel()
	f := start(t)
	first := f.put("shop", "web-0", "app", 9, []byte("core"))
	version := f.version("admin", shopDumps)
	// No poll has listed the bucket yet.
	second := f.put("shop", "web-0", "app", 8, []byte("core"))
	w := f.watch("admin", shopDumps+"?resourceVersion="+version)
	w.expects("ADDED " + second.Name())
	third := f.put("shop", "web-1", "app", 7, []byte("core"))
	w.expects("ADDED " + third.Name())
	f.remove(first)
	w.expects("DELETED " + first.Name())
	// Another client resumes from the same version.
	resumed := w.last
	fourth := f.put("shop", "web-1", "app", 6, []byte("core"))
	w.expects("ADDED " + fourth.Name())
	again := f.watch("admin", shopDumps+"?resourceVersion="+resumed)
	for {
		e, ok := again.next()
		if !ok || e.Type == watch.Deleted && e.Object.Name != first.Name() {
			t.Fatalf("got %+v, %v", e, ok)
		}
		if e.Object.Name == fourth.Name() {
			break
		}
	}
}

func TestPollsAreCounted(t *testing.T) {
	const polls = `coredump_apiserver_watch_polls_total{result="ok"}`
	f := start(t)
	before := f.metric(polls)
	f.watch("admin", shopDumps)
	if after := f.metric(polls); after == before {
		t.Errorf("%s is still %v after a poll", polls, after)
	}
}

func TestWatchOfEndpoints(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.put("shop", "web-0", "app", 9, []byte("core"))
	w := f.watch("admin", shopPods+"?resourceVersion="+f.version("admin", shopPods))
	a := f.put("shop", "web-1", "app", 8, []byte("core"))
	w.expects("ADDED web-1")
	b := f.put("shop", "web-1", "app", 7, []byte("core"))
	w.expects("MODIFIED web-1")
	before := w.last
	f.remove(b)
	w.expects("MODIFIED web-1")
	if w.last == before {
		t.Error("the resource version has not changed after a deletion")
	}
	f.remove(a)
	w.expects("DELETED web-1")
}

func TestWatchExpiresIfADeletionWasMissed(t *testing.T) {
	t.Parallel()
	for _, path := range []string{shopDumps, shopPods} {
		f := start(t)
		keys := putSome(f)
		version := f.version("admin", path)
		f.remove(keys[1])
		s, _ := f.fails("admin", path+"?watch=true&resourceVersion="+version, http.StatusGone,
			"too old resource version")
		if s.Reason != metav1.StatusReasonExpired {
			t.Errorf("%s: the reason is %s", path, s.Reason)
		}
		// The client can watch after another list.
		w := f.watch("admin", path+"?resourceVersion="+f.version("admin", path))
		f.put("shop", "new-0", "app", 1, []byte("core"))
		if e, _ := w.next(); e.Type != watch.Added {
			t.Errorf("%s: got %+v", path, e)
		}
	}
	f := start(t)
	old := fmt.Sprint(time.Now().Add(-time.Hour).UnixNano())
	f.fails("admin", api+"/coredumps?watch=true&resourceVersion="+old, http.StatusGone, "too old")
	f.fails("admin", api+"/coredumps?watch=true&resourceVersion="+fmt.Sprint(time.Now().Add(time.Hour).UnixNano()),
		http.StatusGone, "list again")
	f.fails("admin", api+"/coredumps?watch=true&resourceVersion=x", http.StatusBadRequest, "resourceVersion")
}

// kubectl lists in pages and watches from the resource version of the list. Older informers do the
// same after 410.
func TestWatchBeginsAtTheVersionOfAListInPages(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{"coredumps", "coredumpendpoints"} {
		for _, user := range []string{"admin", "tenant"} {
			f := start(t)
			f.allow(grant{"tenant", "list", resource, "shop", ""}, grant{"tenant", "watch", resource, "shop", ""})
			putSome(f)
			for i := range 3 { // hidden dumps, some between two pages
				f.put("shop", fmt.Sprint("web-", i), "app", 50, []byte("core"),
					func(d *v1alpha1.CoreDump) { d.Spec.NamespaceUID = "shop-0" })
			}
			path := api + "/namespaces/shop/" + resource
			version := f.version(user, path+"?limit=1")
			k := f.put("shop", "new", "app", 20, []byte("core"))
			w := f.watch(user, path+"?resourceVersion="+version)
			if e, _ := w.next(); e.Type != watch.Added || !strings.HasPrefix(e.Object.Name, k.Pod) {
				t.Errorf("%s as %s: got %+v", path, user, e)
			}
			version = f.version(user, path+"?limit=1")
			f.remove(k)
			other := start(t, func(c *Config) { c.Bucket = f.store })
			other.fails("admin", path+"?watch=true&resourceVersion="+version, http.StatusGone, "list again")
		}
	}
}

// Current informers begin with such a watch (WatchList).
func TestWatchWithInitialEvents(t *testing.T) {
	t.Parallel()
	f := start(t)
	keys := putSome(f)
	const list = "?allowWatchBookmarks=true&sendInitialEvents=true&resourceVersionMatch=NotOlderThan"
	w := f.watch("admin", api+"/coredumps"+list)
	var want []string
	for _, k := range keys {
		want = append(want, "ADDED "+k.Name())
	}
	w.expects(want...)
	e, _ := w.next()
	if e.Type != watch.Bookmark || e.Object.Annotations[metav1.InitialEventsAnnotationKey] != "true" ||
		e.Object.Kind != "CoreDump" || e.Object.ResourceVersion == "" {
		t.Fatalf("got %+v", e)
	}
	f.remove(keys[0])
	w.expects("DELETED "+keys[0].Name(), "BOOKMARK ")
	// A client can resume from the bookmark at another server.
	other := start(t, func(c *Config) { c.Bucket = f.store })
	more := f.put("shop", "web-9", "app", 1, []byte("core"))
	resumed := other.watch("admin", api+"/coredumps?resourceVersion="+w.last)
	resumed.expects("ADDED " + more.Name())

	pods := f.watch("admin", shopPods+list)
	pods.expects("ADDED web-0-x", "ADDED web-0.x", "ADDED web-0", "ADDED web-9")
	if e, _ := pods.next(); e.Object.Annotations[metav1.InitialEventsAnnotationKey] != "true" ||
		e.Object.Kind != "CoreDumpEndpoint" {
		t.Errorf("got %+v", e)
	}
}

// Python's client does that after each timeout.
func TestWatchResumesFromTheLastInitialEvent(t *testing.T) {
	t.Parallel()
	for _, path := range []string{shopDumps, shopPods, shopCrashes, shopGroups} {
		f := start(t)
		f.put("shop", "web-0", "app", 9, []byte("core"))
		removed := f.put("shop", "web-1", "app", 8, []byte("core"))
		first := f.watch("admin", path)
		first.next()
		incomplete := first.last
		first.next()
		_ = first.closer()
		f.fails("admin", path+"?watch=true&timeoutSeconds=1&resourceVersion="+incomplete, http.StatusGone, "list again")

		f.put("shop", "web-2", "app", 7, []byte("core"))
		resumed := f.watch("admin", path+"?resourceVersion="+first.last)
		if e, _ := resumed.next(); e.Type != watch.Added || !strings.Contains(e.Object.Name, "web-2") {
			t.Errorf("%s resumes with %s %s, want the addition of web-2", path, e.Type, e.Object.Name)
		}
		f.remove(removed)
		if e, _ := resumed.next(); e.Type != watch.Deleted || !strings.Contains(e.Object.Name, "web-1") {
			t.Errorf("%s continues with %s %s, want the deletion of web-1", path, e.Type, e.Object.Name)
		}
	}
}

func TestWatchExpiresIfInitialEventsEndAtARecentObject(t *testing.T) {
	t.Parallel()
	for _, path := range []string{shopDumps, shopPods, shopCrashes, shopGroups} {
		f := start(t)
		f.put("shop", "web-1", "app", 9, []byte("core"))
		running := f.watch("admin", path)
		running.next()
		f.put("shop", "web-0", "app", 8, []byte("core"))
		running.next()

		cut := f.watch("admin", path)
		cut.next()
		_ = cut.closer()
		f.fails("admin", path+"?watch=true&timeoutSeconds=1&resourceVersion="+cut.last, http.StatusGone, "list again")
	}
}

func TestWatchWithSelectors(t *testing.T) {
	t.Parallel()
	for _, selector := range []string{
		"labelSelector=app%3Dweb-7", "fieldSelector=spec.podName%3Dweb-7", "fieldSelector=spec.containerName%3Dapp",
		"fieldSelector=metadata.name%3D", // of the dump
	} {
		f := start(t)
		others := []storage.Key{f.put("bank", "web-7", "app", 3, []byte("core")), f.put("shop", "web-8", "side", 2, []byte("core"))}
		k := f.put("shop", "web-7", "app", 1, []byte("core"))
		if strings.HasSuffix(selector, "%3D") {
			selector += k.Name()
		}
		path := shopDumps + "?" + selector
		initial := f.watch("admin", path)
		listed := f.watch("admin", path+"&resourceVersion="+f.version("admin", path))
		f.remove(others...)
		f.remove(k)
		initial.expects("ADDED "+k.Name(), "DELETED "+k.Name())
		listed.expects("DELETED " + k.Name())
		f.fails("admin", shopDumps+"?watch=true&fieldSelector=spec.image%3Dx", 400, "spec.image")
	}
}

func TestWatchOfTables(t *testing.T) {
	t.Parallel()
	f := start(t)
	k := f.put("shop", "web-0", "app", 9, []byte("core"))
	resp, err := f.do(f.client, "admin", "GET", shopDumps+"?watch=true", "Accept", asTable)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var e struct {
		Type   string
		Object metav1.Table
	}
	if err := json.NewDecoder(resp.Body).Decode(&e); err != nil || e.Type != "ADDED" || len(e.Object.Rows) != 1 ||
		e.Object.Rows[0].Cells[0] != k.Name() {
		t.Errorf("got %+v, %v", e, err)
	}
}
