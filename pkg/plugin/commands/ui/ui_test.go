// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"context"
	"errors"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
)

// browse runs the command ui with a browser, and returns the address and the content of the page
// that the browser shows. The command ends afterwards, as with Ctrl-C.
func browse(c *clustertest.Cluster, args ...string) (url, page string) {
	c.Helper()
	ctx, stop := context.WithCancel(c.Context())
	defer stop()
	c.Exec = func(_ context.Context, p cli.Program) error {
		defer stop()
		resp, err := http.Get(p.Args[len(p.Args)-1])
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		content, err := io.ReadAll(resp.Body)
		url = resp.Request.URL.String()
		page = string(content)
		return err
	}
	if code := c.RunIn(ctx, append([]string{"ui"}, args...)...); code != 0 {
		c.Errorf("%v: exit code %d:\n%s", args, code, &c.Err)
	}
	return url, page
}

func TestUIOpensTheCrashesInTheBrowser(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Group("checkout-1", "parse", 576, time.Hour)
	for arg, scope := range map[string]string{"--namespace=shop": "namespace shop", "-A": "all namespaces"} {
		url, page := browse(c, arg)
		if !strings.HasPrefix(url, "http://127.0.0.1:") || !strings.Contains(c.Out.String(), url+"\n") {
			t.Errorf("the browser shows %s, and the command prints\n%s", url, &c.Out)
		}
		for _, want := range []string{scope, "576 crashes in 1 group", "parse"} {
			if !strings.Contains(page, want) {
				t.Errorf("%s: no %q in\n%s", arg, want, page)
			}
		}
		if resp, err := http.Get(url); err == nil {
			resp.Body.Close()
			t.Error("the server continues after the end of the command")
		}
	}
}

func TestUIOpensACrash(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Group("checkout-1", "parse", 576, time.Hour)
	crash := c.Crash("checkout", time.Hour, clustertest.Limited).Name
	for arg, path := range map[string]string{
		"checkout": "crash/shop/" + crash, crash: "crash/shop/" + crash, "group/checkout-1": "group/shop/checkout-1",
	} {
		if url, page := browse(c, arg); !strings.HasSuffix(url, "/"+path) || !strings.Contains(page, "parse") {
			t.Errorf("%s opens %s:\n%s", arg, url, page)
		}
	}
	c.Expect(4, []string{"cart-1"}, "ui", "group/cart-1")
	c.Expect(4, []string{"is named cart"}, "ui", "cart")
}

// Servers of releases have no crash groups.
func TestUIWithoutCrashGroups(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core"))
	if _, page := browse(c); !strings.Contains(page, "1 crash in 1 group") {
		t.Errorf("the page lacks the crash:\n%s", page)
	}
}

func TestUIWithoutBrowser(t *testing.T) {
	c := clustertest.New(t, Command)
	ctx, stop := context.WithCancel(t.Context())
	c.Exec = func(context.Context, cli.Program) error { return errors.New("no display") }
	stop()
	if code := c.RunIn(ctx, "ui", "--no-browser"); code != 0 || c.Err.Len() > 0 {
		t.Errorf("exit code %d:\n%s", code, &c.Err)
	}
	c.Denied["list coredumps"] = true
	c.Expect(3, []string{"--clusterrole=coredump-viewer"}, "ui")
	c.Denied = nil
	c.Expect(2, []string{"invalid namespace"}, "ui", "-n", "../x")
}

func TestUIShowsOnlyTheCrashesOfAWorkload(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Group("checkout-1", "parse", 576, time.Hour).Labels = map[string]string{"app": "checkout"}
	c.Group("checkout-v2-1", "render", 3, time.Hour).Spec.Workload = "deployment/checkout-v2"
	for arg, scope := range map[string]string{"checkout": "deployment/checkout", "deploy/checkout": "deployment/checkout", "-lapp=checkout": "app=checkout"} {
		if _, page := browse(c, arg); !strings.Contains(page, "576 crashes in 1 group") || !strings.Contains(page, "namespace shop, "+scope) {
			t.Errorf("%s: want only the group of %s, got\n%s", arg, scope, page)
		}
	}
}

func TestUIWarnsAboutAnUnknownWorkload(t *testing.T) {
	c := clustertest.New(t, Command)
	c.RollOut(0)
	for name, want := range map[string]bool{"deploy/checkout": false, "deploy/cart": true} {
		browse(c, name)
		if got := strings.Contains(c.Err.String(), "stored crash is named "+name); got != want {
			t.Errorf("ui %s warns about the name: %t, want %t:\n%s", name, got, want, c.Err.String())
		}
	}
}

func TestCommandsOnPagesReachTheSameCluster(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	config := filepath.Join(c.Dir, "config")
	if err := os.WriteFile(config, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	want := `data-copy="kubectl coredump debug ` + d.Name + " -n shop --kubeconfig=" + config + `"`
	if _, page := browse(c, "checkout", "--kubeconfig", config); !strings.Contains(page, want) {
		t.Errorf("no %s in\n%s", want, page)
	}
}
