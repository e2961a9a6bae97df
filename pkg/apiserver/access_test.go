// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package apiserver

import (
	"errors"
	"net/http"
	"slices"
	"strings"
	"testing"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// reader returns all permissions of a user in a namespace, which is empty for all namespaces.
func reader(user, namespace string) []grant {
	var grants []grant
	for _, resource := range []string{"coredumps", "coredumpendpoints"} {
		grants = append(grants, grant{user, "list", resource, namespace, ""})
		for _, sub := range []string{"", "/dump", "/proxy"} {
			grants = append(grants, grant{user, "get", resource + sub, namespace, ""})
		}
	}
	return grants
}

func TestAnonymousRequestsAreRejected(t *testing.T) {
	f := start(t, withOpenAPI)
	for _, path := range []string{api, api + "/coredumps", "/metrics", "/openapi/v3", "/version"} {
		if code, _, _ := f.try("", "GET", path); code != http.StatusUnauthorized {
			t.Errorf("anonymous GET %s: %d, want 401", path, code)
		}
	}
	for _, path := range []string{"/livez", "/readyz", "/healthz", "/readyz/ping"} {
		if code, _, _ := f.try("", "GET", path); code != http.StatusOK {
			t.Errorf("anonymous GET %s: %d, want 200", path, code)
		}
	}
}

// All downloads require the permission for the subresource dump.
func TestPermissions(t *testing.T) {
	t.Parallel()
	f := start(t)
	k := f.put("shop", "web-0", "app", 1, []byte("core"))
	one := shopDumps + "/" + k.Name()
	pod := shopPods + "/web-0"
	dev := func(verb, resource string) grant { return grant{"dev", verb, resource, "shop", ""} }
	proxy := dev("get", "coredumps/proxy")
	dump := dev("get", "coredumps/dump")
	podProxy := dev("get", "coredumpendpoints/proxy")
	podDump := dev("get", "coredumpendpoints/dump")
	for _, test := range []struct {
		name   string
		grants []grant
		path   string
		code   int
	}{
		{"nothing: list", nil, shopDumps, 403},
		{"nothing: get", nil, one, 403},
		{"nothing: dump", nil, one + "/dump", 403},
		{"nothing: get a dump that does not exist", nil, shopDumps + "/nothing", 403},
		{"metadata: list", []grant{dev("list", "coredumps")}, shopDumps, 200},
		{"metadata: list in all namespaces", []grant{dev("list", "coredumps")}, api + "/coredumps", 403},
		{"metadata: dump", []grant{dev("get", "coredumps")}, one + "/dump", 403},
		{"metadata: proxy", []grant{dev("get", "coredumps")}, one + "/proxy", 403},
		{"dump: dump", []grant{dump}, one + "/dump", 200},
		{"dump: proxy", []grant{dump}, one + "/proxy", 403},
		{"proxy: proxy", []grant{proxy}, one + "/proxy", 403},
		{"proxy and dump: proxy", []grant{proxy, dump}, one + "/proxy", 200},
		{"dump of this name: proxy", []grant{proxy, {"dev", "get", "coredumps/dump", "shop", k.Name()}}, one + "/proxy", 200},
		{"dump of another name: proxy", []grant{proxy, {"dev", "get", "coredumps/dump", "shop", "other"}}, one + "/proxy", 403},
		{"dump of another namespace: proxy", []grant{proxy, {"dev", "get", "coredumps/dump", "bank", ""}}, one + "/proxy", 403},
		{"dump of coredumps: proxy of endpoints", []grant{podProxy, dump}, pod + "/proxy", 403},
		{"dump of endpoints: proxy of endpoints", []grant{podProxy, podDump}, pod + "/proxy", 200},
	} {
		t.Run(test.name, func(t *testing.T) {
			f.allow(test.grants...)
			if test.code == 200 {
				if code, _, data := f.try("dev", "GET", test.path); code != 200 {
					t.Errorf("got %d %s", code, data)
				}
				return
			}
			s, _ := f.fails("dev", test.path, test.code, "forbidden")
			if strings.HasSuffix(test.path, "/proxy") && len(test.grants) > 1 && !strings.Contains(s.Message, "dump") {
				t.Errorf("the message does not contain the missing permission: %s", s.Message)
			}
		})
	}
}

// A namespace was deleted and created again by another tenant.
func TestDumpsOfAFormerNamespaceAreHidden(t *testing.T) {
	t.Parallel()
	f := start(t)
	set := func(uid string) func(*v1alpha1.CoreDump) {
		return func(d *v1alpha1.CoreDump) { d.Spec.NamespaceUID = uid }
	}
	mine := f.put("shop", "web-0", "app", 1, []byte("mine"))
	f.put("shop", "web-0", "theirs", 2, []byte("theirs"), set("shop-0"))
	theirs := f.put("shop", "web-1", "app", 3, []byte("theirs"), set("shop-0"))
	unknown := f.put("shop", "web-2", "app", 4, []byte("unknown"), set(""))
	gone := f.put("gone", "web-3", "app", 5, []byte("gone"), set("gone-1"))
	goneUnknown := f.put("gone", "web-4", "app", 6, []byte("gone"), set("")) // its UID does not match any namespace
	path := api + "/namespaces/shop"

	t.Run("with permissions in the namespace", func(t *testing.T) {
		f.allow(append(reader("dev", "shop"), reader("dev", "gone")...)...)
		if got := f.names("dev", path+"/coredumps"); !slices.Equal(got, namesOf(mine)) {
			t.Errorf("list is %v", got)
		}
		if got := f.names("dev", path+"/coredumps?limit=1"); !slices.Equal(got, namesOf(mine)) {
			t.Errorf("page is %v", got)
		}
		if got := f.names("dev", api+"/namespaces/gone/coredumps"); len(got) != 0 {
			t.Errorf("list of a namespace that does not exist is %v", got)
		}
		if got := f.names("dev", path+"/coredumps?fieldSelector=metadata.name%3D"+theirs.Name()); len(got) != 0 {
			t.Errorf("list by name is %v", got)
		}
		missing, _ := f.fails("dev", path+"/coredumps/web-9.app.20260101t000000z-0123456789", 404)
		for _, name := range []string{theirs.Name(), unknown.Name()} {
			for _, sub := range []string{"", "/dump", "/proxy"} {
				s, _ := f.fails("dev", path+"/coredumps/"+name+sub, 404)
				if want := strings.ReplaceAll(missing.Message, "web-9.app.20260101t000000z-0123456789",
					name); s.Message != want {
					t.Errorf("%s%s: got %q, want %q", name, sub, s.Message, want)
				}
			}
		}
		f.fails("dev", path+"/coredumpendpoints/web-1", 404)
		f.fails("dev", path+"/coredumpendpoints/web-1/dump", 404)
		f.fails("dev", api+"/namespaces/gone/coredumps/"+gone.Name()+"/dump", 404)
		f.fails("dev", api+"/namespaces/gone/coredumpendpoints/web-3", 404)
		f.fails("dev", api+"/namespaces/gone/coredumps/"+goneUnknown.Name()+"/dump", 404)
		f.fails("dev", api+"/namespaces/gone/coredumpendpoints/web-4", 404)
		s, _ := f.fails("dev", path+"/coredumpendpoints/web-0/dump?container=theirs", 404, "app")
		if strings.Count(s.Message, "theirs") != 1 {
			t.Errorf("the message contains hidden dumps: %s", s.Message)
		}
		var e v1alpha1.CoreDumpEndpoint
		f.get("dev", path+"/coredumpendpoints/web-0", &e)
		if e.Status.Count != 1 || e.Status.Size != 4 || len(e.Status.Containers) != 1 {
			t.Errorf("the endpoint contains hidden dumps: %+v", e.Status)
		}
		if got := f.tar("dev", path+"/coredumpendpoints/web-0/dump?format=tar", ""); len(got) != 2 {
			t.Errorf("archive has %v", got)
		}
	})
	t.Run("with permissions in all namespaces", func(t *testing.T) {
		f.allow(reader("op", "")...)
		if got := f.names("op", path+"/coredumps"); len(got) != 4 {
			t.Errorf("list is %v", got)
		}
		if got := f.names("op", api+"/coredumps"); len(got) != 6 {
			t.Errorf("list of all is %v", got)
		}
		if code, _, data := f.try("op", "GET", api+"/namespaces/gone/coredumps/"+gone.Name()+"/dump"); code != 200 {
			t.Errorf("dump of a namespace that does not exist: %d %s", code, data)
		}
		if got := f.tar("op", path+"/coredumpendpoints/web-0/dump?format=tar", ""); len(got) != 4 {
			t.Errorf("archive has %v", got)
		}
	})
	// The permission for all namespaces must be for the same request: a user who can list all dumps
	// cannot download them.
	t.Run("with get in all namespaces and dump in one", func(t *testing.T) {
		f.allow(append(reader("dev", "shop"), grant{"dev", "get", "coredumps", "", ""},
			grant{"dev", "list", "coredumps", "", ""})...)
		var d v1alpha1.CoreDump
		f.get("dev", path+"/coredumps/"+theirs.Name(), &d)
		f.fails("dev", path+"/coredumps/"+theirs.Name()+"/dump", 404)
		f.fails("dev", path+"/coredumps/"+theirs.Name()+"/proxy", 404)
	})
	// The permission for proxy does not include dump.
	t.Run("with proxy in all namespaces and dump in one", func(t *testing.T) {
		f.allow(append(reader("dev", "shop"), grant{"dev", "get", "coredumps/proxy", "", ""})...)
		f.fails("dev", path+"/coredumps/"+theirs.Name()+"/proxy", 404)
		f.allow(append(reader("dev", "shop"), grant{"dev", "get", "coredumps/dump", "", ""})...)
		if code, _, data := f.try("dev", "GET", path+"/coredumps/"+theirs.Name()+"/proxy"); code != 200 {
			t.Errorf("got %d %s", code, data)
		}
	})
	t.Run("after the namespace was created again", func(t *testing.T) {
		f.allow(reader("dev", "shop")...)
		f.kube.recreate(t, "shop", "shop-0")
		if got := f.names("dev", path+"/coredumps"); len(got) != 2 || slices.Contains(got, namesOf(mine)[0]) {
			t.Errorf("list is %v", got)
		}
	})
}

func TestPermissionForAllNamespacesIsCheckedOnlyIfNecessary(t *testing.T) {
	t.Parallel()
	f := start(t)
	f.put("shop", "web-0", "app", 1, []byte("mine"))
	f.allow(reader("dev", "shop")...)
	f.names("dev", shopDumps)
	if checks := *f.checks.Load(); len(checks) != 0 {
		t.Errorf("got the checks %+v, want none", checks)
	}
	for i := range 3 {
		f.put("shop", "web-0", "app", 10+i, []byte("theirs"),
			func(d *v1alpha1.CoreDump) { d.Spec.NamespaceUID = "shop-0" })
	}
	f.names("dev", shopDumps)
	checks := *f.checks.Load()
	if len(checks) != 1 || checks[0].Namespace != "" || checks[0].Verb != "list" || checks[0].Resource != "coredumps" {
		t.Errorf("got the checks %+v, want one for all namespaces", checks)
	}
}

func TestFailedAuthorizationCheckIs503(t *testing.T) {
	t.Parallel()
	f := start(t)
	k := f.put("shop", "web-0", "app", 1, []byte("core"))
	f.kube.PrependReactor("get", "namespaces", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewInternalError(errors.New("secret-host:6443 is down"))
	})
	for _, path := range []string{"/coredumps", "/coredumps/" + k.Name(), "/coredumps/" + k.Name() + "/dump",
		"/coredumpendpoints", "/coredumpendpoints/web-0/dump"} {
		s, header := f.fails("admin", api+"/namespaces/shop"+path, 503, "kube-apiserver")
		if header.Get("Retry-After") == "" || s.Reason != metav1.StatusReasonServiceUnavailable ||
			strings.Contains(s.Message, "secret-host") {
			t.Errorf("%s: %+v, Retry-After %q", path, s, header.Get("Retry-After"))
		}
	}
}
