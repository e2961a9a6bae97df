// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestInfoGroup(t *testing.T) {
	c := clustertest.New(t, Command)
	dump := c.Dump("checkout-7d9c5b", time.Hour, []byte("core")).Name
	g := c.Group("checkout-1", "parse", 576, time.Hour)
	for i := range 6 {
		g.Status.Versions = append(g.Status.Versions, v1alpha1.CrashVersion{Version: fmt.Sprint("1.15.", i), Revision: fmt.Sprint(i), Count: 1})
	}
	g.Status.NewIn = "1.14.1"
	g.Status.EndedWith = "1.14.3"
	g.Status.Dumps = 3
	g.Status.NewestDump = dump
	c.Expect(0, []string{
		"checkout-1\nSIGSEGV in parse (http.c:212)\n", "New in:       version 1.14.1\n", "Crashes:      576\n", "First crash:  20 days ago (2026-11-01T04:20:00Z)\n",
		"Last crash:   60 minutes ago (2026-11-21T03:20:00Z)\n", "Ended with:   version 1.14.3\n", "Versions:     1.15.5 (1), 1.15.4 (1), 1.15.3 (1), 1.15.2 (1), 1.15.1 (1), and 2 more\n", "Nodes:        worker-17 (576)\n",
		"#0  parse at /src/http.c:212\n", "run kubectl coredump debug " + dump + " -n shop\n", "run kubectl coredump compare group/checkout-1 -n shop\n",
		"\nTo see it in the browser, run kubectl coredump ui group/checkout-1 -n shop\n",
	}, "info", "--all", "group/checkout-1")
	c.Expect(0, []string{`"kind": "CrashGroup"`, `"count": 576`}, "info", "crashgroup.coredump.example.io/checkout-1", "-o", "json")
	c.Expect(4, []string{`crashgroups.coredump.example.io "cart-1" not found`}, "info", "group/cart-1")
	c.Expect(0, []string{"576", "warning: this shows the whole group"}, "info", "group/checkout-1", "-c", "app")
	c.Expect(2, []string{"invalid name"}, "info", "group/../x")
	g.Status.NewestDump = "x; reboot"
	c.Expect(0, []string{"core: no dump can be downloaded"}, "info", "--all", "group/checkout-1")
	for _, g.Name = range []string{"checkout-0123456789", "other-crashes"} {
		c.Expect(0, []string{g.Name + "\n", "576"}, "info", "--all", g.Name)
	}
}

// The server knows only versions that crashed. Here, version v2 began to run ten minutes ago, and
// the crash could also happen in it.
func TestClaimsConsiderVersionsThatNeverCrashed(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(3)
	c.Group("checkout-1", "parse", 576, time.Hour).Status.EndedWith = "v2"
	c.Expect(0, nil, "info", "--all", "group/checkout-1")
	if strings.Contains(c.Out.String(), "Ended with") {
		t.Errorf("the claim of the server remains:\n%s", &c.Out)
	}
	c.Serve = func(rw http.ResponseWriter, r *http.Request) bool {
		denied := strings.HasPrefix(r.URL.Path, "/apis/apps/")
		if denied {
			clustertest.Refuse(rw, apierrors.NewForbidden(schema.GroupResource{Group: "apps", Resource: "replicasets"}, "", nil))
		}
		return denied
	}
	c.Expect(0, []string{"Ended with:   version v2\n"}, "info", "--all", "group/checkout-1")
}
