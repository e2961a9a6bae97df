// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"k8s.io/apimachinery/pkg/watch"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// Other users can guess the resource version of an empty list: all servers return the same one for
// a quarter of a second.
func TestTenantCannotExpireTheWatchesOfOthers(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.allow(reader("mallory", "bank")...)
	dump := f.put("bank", "web-0", "app", 9, []byte("core"))
	version := f.version("admin", shopDumps)
	token := fmt.Sprintf(`{"v":1,"rv":%q,"after":%q,"seen":1}`, version, dump.Record())
	f.version("mallory", api+"/namespaces/bank/coredumps?continue="+base64.RawURLEncoding.EncodeToString([]byte(token)))
	w := f.watch("admin", shopDumps+"?resourceVersion="+version)
	w.expects("ADDED " + f.put("shop", "web-0", "app", 8, []byte("core")).Name())
}

// The namespace is deleted and created again by another tenant.
func TestWatchSendsOnlyDumpsOfTheCurrentNamespace(t *testing.T) {
	t.Parallel()
	f := start(t)
	tenant := []grant{{"tenant", "list", "coredumps", "shop", ""}, {"tenant", "watch", "coredumps", "shop", ""}}
	f.allow(tenant...)
	f.put("shop", "web-0", "app", 9, []byte("core"))
	w := f.watch("tenant", shopDumps+"?resourceVersion="+f.version("tenant", shopDumps))
	all := f.watch("admin", shopDumps+"?resourceVersion="+f.version("admin", shopDumps))
	older := f.put("shop", "web-1", "app", 8, []byte("core"),
		func(d *v1alpha1.CoreDump) { d.Spec.NamespaceUID = "shop-0" })
	ours := f.put("shop", "web-1", "app", 7, []byte("core"))
	w.expects("ADDED " + ours.Name())
	all.expects("ADDED "+older.Name(), "ADDED "+ours.Name())
	f.remove(older, ours)
	w.expects("DELETED " + ours.Name())

	f.kube.recreate(t, "shop", "shop-2")
	// The watch does not send the dumps of the new namespace, but expires.
	f.put("shop", "web-2", "app", 6, []byte("core"), func(d *v1alpha1.CoreDump) { d.Spec.NamespaceUID = "shop-2" })
	w.expectsExpired()
	if got := f.names("tenant", shopDumps); len(got) != 1 {
		t.Errorf("the list has %v", got)
	}
}

// The dumps of the former namespace are stored before the watch begins.
func TestWatchDoesNotBeginWithDumpsOfAFormerNamespace(t *testing.T) {
	t.Parallel()
	for _, resource := range []string{"coredumps", "coredumpendpoints"} {
		f := start(t)
		f.allow(grant{"tenant", "list", resource, "shop", ""}, grant{"tenant", "watch", resource, "shop", ""})
		path := api + "/namespaces/shop/" + resource
		former := func(d *v1alpha1.CoreDump) { d.Spec.NamespaceUID = "shop-0" }
		f.put("shop", "web-0", "app", 9, []byte("core"), former)
		version := f.version("tenant", path)
		f.put("shop", "web-0", "app", 8, []byte("core"), former)
		ours := f.put("shop", "web-0", "app", 7, []byte("core"))
		want := ours.Name()
		if resource == "coredumpendpoints" {
			want = "web-0"
		}
		for _, from := range []string{"?resourceVersion=" + version, "?fieldSelector=metadata.name%3D" + want} {
			e, _ := f.watch("tenant", path+from).next()
			var status struct{ Count int }
			if err := json.Unmarshal(e.Object.Status, &status); err != nil || e.Type != watch.Added &&
				e.Type != watch.Modified || e.Object.Name != want || status.Count > 1 {
				t.Errorf("%s%s: got %s %s with %d dumps, %v", resource, from, e.Type, e.Object.Name, status.Count, err)
			}
		}
	}
}

func TestPermissionsForWatches(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.allow(grant{"lister", "list", "coredumps", "", ""}, grant{"tenant", "watch", "coredumps", "shop", ""})
	f.fails("lister", shopDumps+"?watch=true", http.StatusForbidden)
	f.fails("tenant", api+"/coredumps?watch=true", http.StatusForbidden)
	f.fails("tenant", shopPods+"?watch=true", http.StatusForbidden)
}
