// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build integration

package integration

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/browser"
	"example.io/coredump/test/cluster"
	"example.io/coredump/test/hostile"
)

// ui starts kubectl coredump ui for a namespace, and returns the address of the first page.
func (f *fixture) ui(t *testing.T, config, namespace string) string {
	t.Helper()
	return browser.Serve(t, f.pluginCommand(context.WithoutCancel(t.Context()), config, t.TempDir(), "ui", "--no-browser", "-n", namespace))
}

func TestBrowserShowsCrashes(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "ui")
	alice := f.user(t, "ui-alice", ns, "coredump-downloader")
	bob := f.user(t, "ui-bob", ns, "view")
	f.storeDump(t, f.newCrash(t, ns, time.Now()), "ready\ncart 81723 has no currency\n")

	crashes := browser.Open(t, f.ui(t, alice, ns))
	contains(t, crashes.HTML, "1 crash in 1 group", "parse_header", "http.c:212", "namespace "+ns)
	group := crashes.Follow(t, "group", "parse_header")
	contains(t, group.HTML, "parse_header", "main.c:7", "kubectl coredump debug web-0.app.")
	dump := group.Follow(t, "crash", "web-0")
	contains(t, dump.HTML, "parse_header", "End of the log", "cart 81723 has no currency")

	// Another user may read the stack, but not the log.
	dump = browser.Open(t, f.ui(t, bob, ns)).Follow(t, "group", "").Follow(t, "crash", "")
	contains(t, dump.HTML, "parse_header", "main.c:7", "coredump-downloader")
	if strings.Contains(dump.HTML, "currency") {
		t.Errorf("the role view shows the log:\n%s", dump.HTML)
	}
}

func TestOpenPageOutlivesTheAPIServer(t *testing.T) {
	t.Parallel()
	f := newFixture(t, cluster.Options{})
	ns := f.namespace(t, "ui-outage")
	f.storeDump(t, f.newCrash(t, ns, time.Now()), "ready\n")
	f.pod(t, ns, "mail", "app")
	const status = `{"status":{"phase":"Pending","containerStatuses":[{"name":"app","state":{"waiting":` +
		`{"reason":"CreateContainerConfigError","message":"secret smtp not found"}}}]}}`
	f.admin(t, "patch", "pod", "mail", "-n", ns, "--subresource=status", "--type=merge", "--patch="+status)
	const card, row, warning = "secret smtp not found", "parse_header", "Warning: The crashes cannot be read"
	tab := browser.OpenTab(t, f.ui(t, f.user(t, "alice", ns, "view"), ns))
	contains(t, tab.Text(), card, row)

	f.system.Stop()
	tab.Reload()
	contains(t, tab.Text(), warning, "kubectl coredump status", card)
	tab.Click("Only active")
	contains(t, tab.Text(), warning, card)

	f.startAPIServer(t.Context(), t)
	tab.Back()
	tab.Reload()
	if page := tab.Text(); strings.Contains(page, warning) || !strings.Contains(page, row) {
		t.Errorf("after the return of the API server, the page must have its crash, and no warning:\n%s", page)
	}
}

// TestHostileTextsRunNothing opens a crash in which functions, threads, labels and the log are
// scripts.
func TestHostileTextsRunNothing(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "ui-hostile")
	const attack, ran = "document.title=1", "<title>1</title>"
	if page := browser.Open(t, "data:text/html,<img src=x onerror="+attack+">"); !strings.Contains(page.HTML, ran) {
		t.Fatalf("the test does not detect scripts:\n%s", page.HTML)
	}
	texts := hostile.HTML(attack)
	s := &v1alpha1.CrashSummary{Text: texts[0], Code: texts[1], Address: texts[2]}
	c := f.newCrash(t, ns, time.Now())
	c.Labels = map[string]string{}
	c.Spec.Image = texts[0]
	c.Spec.NodeName = texts[1]
	c.Spec.Process.Comm = texts[0]
	c.Spec.Process.Executable = texts[1]
	for _, text := range texts {
		c.Labels[text] = text
		frame := v1alpha1.CrashFrame{Function: text, File: text, Module: text}
		s.Frames = append(s.Frames, frame)
		s.Stacks = append(s.Stacks, v1alpha1.ThreadStack{Count: 1, State: text, Frames: []v1alpha1.CrashFrame{frame}})
	}
	c.Status.Summary = s
	f.storeDump(t, c, strings.Join(texts, "\n"))

	crashes := browser.Open(t, f.ui(t, f.user(t, "ui-hostile", ns, "coredump-downloader"), ns))
	group := crashes.Follow(t, "group", "")
	dump := group.Follow(t, "crash", "")
	contains(t, dump.HTML, "End of the log")
	if shown := strings.Count(dump.HTML, attack); shown < 2*len(texts) {
		t.Errorf("the page contains only %d attacks", shown)
	}
	for _, page := range []browser.Page{crashes, group, dump} {
		if strings.Contains(page.HTML, ran) || strings.Count(page.HTML, "<script") != 1 || strings.Contains(page.HTML, "<img") {
			t.Errorf("a text has changed the page:\n%s", page.HTML)
		}
	}
}

// TestOtherSitesCannotReadCrashes sends the requests of a browser that shows a malicious page.
func TestOtherSitesCannotReadCrashes(t *testing.T) {
	f := &shared
	ns := f.namespace(t, "ui-sites")
	url := f.ui(t, f.user(t, "ui-sites", ns, "view"), ns)
	for name, change := range map[string]func(*http.Request){
		"DNS rebinding": func(r *http.Request) { r.Host = "attacker.example.com" },
		"another site":  func(r *http.Request) { r.Header.Set("Sec-Fetch-Site", "cross-site") },
		"no token":      func(r *http.Request) { r.URL.Path = "/" },
	} {
		r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
		if err != nil {
			t.Fatal(err)
		}
		change(r)
		resp, err := (&http.Client{Timeout: time.Minute}).Do(r)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusForbidden {
			t.Errorf("%s: status %d", name, resp.StatusCode)
		}
	}
}
