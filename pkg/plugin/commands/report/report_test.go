// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package report

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/required"
)

// withThreads adds the stacks of ten threads to a crash.
func withThreads(c *v1alpha1.PodCrash) {
	c.Status.Summary.Frames = []v1alpha1.CrashFrame{
		{Function: "memcpy", Module: "/lib/libc.so.6"}, {Function: "parse", File: "/src/http.c", Line: 212, Omitted: 40}, {Function: "main", File: "/src/main.c", Line: 9}}
	c.Status.Summary.Stacks = []v1alpha1.ThreadStack{
		{Count: 7, Frames: []v1alpha1.CrashFrame{{Function: "wait", File: "/src/pool.c", Line: 3}, {Function: "main", File: "/src/main.c", Line: 5}}},
		{Count: 2, State: "select", Frames: []v1alpha1.CrashFrame{{Function: "run[struct { a int; b int }]\x1b[2J"}, {Module: "/app/server", Offset: "0x1f2c"}}}}
}

// The page is for others: it works without the cluster, and contains no log and no memory.
func TestReport(t *testing.T) {
	c := clustertest.New(t, Command)
	withThreads(c.Crash("checkout", time.Minute, clustertest.Limited))
	stored := c.Dump("cart", time.Hour, []byte("core"))
	stored.Status.Context = &v1alpha1.StoredContext{Files: []v1alpha1.ContextFile{{Name: "log.txt", Size: 9}}}
	for arg, texts := range map[string][]string{
		"checkout":                {"<!doctype html>", "parse", "http.c:212", "7 threads", "namespace shop"},
		c.Crashes[0].Name:         {"parse"},
		"pod/cart":                {"kubectl coredump download " + stored.Name},
		"coredump/" + stored.Name: {"cart"},
	} {
		if code := c.Run("report", arg); code != 0 {
			t.Errorf("%s: exit code %d: %s", arg, code, &c.Err)
		}
		page := c.Out.String()
		for _, text := range texts {
			if !strings.Contains(page, text) {
				t.Errorf("%s: no %q in:\n%s", arg, text, page)
			}
		}
		if strings.Contains(page, "href=") || strings.Contains(page, "src=") {
			t.Errorf("%s: the file needs others:\n%s", arg, page)
		}
	}
	for _, request := range c.Requests {
		if strings.Contains(request, "/dump") {
			t.Errorf("the report requests parts of the dump: %s", request)
		}
	}
	c.Expect(4, []string{"stored crash is named missing"}, "report", "missing")
	c.Expect(2, []string{"--output must be one of folded, html, markdown, pprof, not \"pdf\""}, "report", "cart", "-o", "pdf")
	c.Expect(4, []string{"the stacks of " + stored.Name + " are unknown"}, "report", "cart", "-o", "folded")
	c.TerminalWidth = 80
	c.Expect(2, []string{"standard output is a terminal", "> crash.html"}, "report", "checkout")
	c.Expect(2, []string{"standard output is a terminal", "> crash.pb.gz"}, "report", "checkout", "-o", "pprof")
	c.Expect(0, []string{"main;wait 7\n"}, "report", "checkout", "-o", "folded")
}

func TestReportOfAGroup(t *testing.T) {
	c := clustertest.New(t, Command)
	for _, pod := range []string{"checkout-a", "checkout-b"} {
		withThreads(c.Crash(pod, time.Minute, clustertest.Limited))
		c.Crashes[len(c.Crashes)-1].Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "checkout"}
	}
	withThreads(c.Crash("cart", time.Minute, clustertest.Limited))
	name := c.GroupOf(&c.Crashes[0]).Name
	if code := c.Run("report", "group/"+name); code != 0 || !strings.Contains(c.Out.String(), "checkout-b") || strings.Contains(c.Out.String(), "cart") {
		t.Errorf("exit code %d: %s%s", code, &c.Out, &c.Err)
	}
	c.Expect(0, nil, "report", "group/"+name, "-o", "folded")
	const want = `main;...;parse;memcpy 2
main;wait 14
server+0x1f2c;run[struct { a int: b int }]\x1b[2J 4
`
	if got := c.Out.String(); got != want {
		t.Errorf("got:\n%swant:\n%s", got, want)
	}
	c.Expect(4, []string{`crashgroups.coredump.example.io "other" not found`}, "report", "group/other")
}

func TestReportForPprof(t *testing.T) {
	required.Programs(t, "go")
	c := clustertest.New(t, Command)
	withThreads(c.Crash("checkout", time.Minute, clustertest.Limited))
	if code := c.Run("report", "checkout", "--output=pprof"); code != 0 {
		t.Fatalf("exit code %d: %s", code, &c.Err)
	}
	file := filepath.Join(t.TempDir(), "crash.pb.gz")
	if err := os.WriteFile(file, c.Out.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	for option, want := range map[string]string{
		"-cum":                      "0 0% 0% 8 80.00% main",
		"-tagfocus=thread=^crashed": "1 10.00% 10.00% 1 10.00% memcpy",
		"-lines":                    "7 70.00% 70.00% 7 70.00% wait /src/pool.c:3",
	} {
		// This is go tool pprof, but compiled with GOFLAGS, so it shares the standard library.
		out, err := exec.CommandContext(t.Context(), "go", "run", "cmd/pprof", "-top", option, file).CombinedOutput()
		if err != nil || !strings.Contains(strings.Join(strings.Fields(string(out)), " "), want) {
			t.Errorf("%s: %v, no %q in:\n%s", option, err, want, out)
		}
	}
}

func TestReportOfSnapshotShowsTheHang(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Deadlock("checkout", "transfer", time.Minute)
	c.Expect(0, []string{"<h1>Deadlock in transfer (bank.cc:31)</h1>", ">deadlocked</span> Thread 8", "<code>main</code>"}, "report", "checkout")
	var labels []map[string][]string
	for _, sample := range newProfile(c.Crashes).Sample {
		labels = append(labels, sample.Label)
	}
	if got, want := fmt.Sprint(labels), "[map[thread:[other]] map[hang:[Deadlocked] thread:[other]]]"; got != want {
		t.Errorf("the labels of the profile are %s, want %s", got, want)
	}
}
