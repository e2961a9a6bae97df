// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"bytes"
	"context"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

func TestCommandsWithStacksFindSymbols(t *testing.T) {
	c := clustertest.New(t, Command)
	program := stacktest.Build(t, 1)
	group := "group/" + crashgroup.Name(c.CrashStripped("checkout", "v1", time.Hour, program, "parse"))
	server := httptest.NewTestServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/buildid/"+dumpfiles.BuildID(program)+"/debuginfo" {
			http.ServeFile(w, r, program)
		} else {
			http.NotFound(w, r)
		}
	}))
	server.Start()
	t.Setenv("DEBUGINFOD_CACHE_PATH", t.TempDir())
	for _, args := range [][]string{{"info", "checkout"}, {"info", group}, {"list"}, {"list", "--group"}, {"report", "checkout"}, {"report", group}} {
		named := func(args ...string) bool {
			code := c.Run(args...)
			return code == 0 && strings.Contains(c.Out.String(), "http.c:2")
		}
		t.Setenv("DEBUGINFOD_URLS", "")
		if named(args...) || args[0] == "report" && !strings.Contains(c.Out.String(), "--symbol-path") {
			t.Errorf("%q: want no line without symbols, and a hint in pages:\n%s", args, &c.Out)
		}
		if !named(append(args, "--symbol-path="+program)...) {
			t.Errorf("%q: want the line with --symbol-path:\n%s%s", args, &c.Out, &c.Err)
		}
		c.Expect(2, []string{"--symbol-path: ", "no such file"}, append(args, "--symbol-path=missing")...)
		t.Setenv("DEBUGINFOD_URLS", server.URL)
		if !named(args...) {
			t.Errorf("%q: want the line with DEBUGINFOD_URLS:\n%s%s", args, &c.Out, &c.Err)
		}
	}
	if c.Expect(0, nil, "info", group, "-o", "json"); strings.Contains(c.Out.String(), "http.c") {
		t.Errorf("the environment must not change objects:\n%s", &c.Out)
	}
}

// The commands run at the same time, because each waits for the default of five seconds.
func TestCommandsWithASymbolServerThatHangs(t *testing.T) {
	program := stacktest.Build(t, 1)
	server := httptest.NewTestServer(t, http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	server.Start()
	t.Setenv("DEBUGINFOD_CACHE_PATH", t.TempDir())
	t.Setenv("DEBUGINFOD_URLS", server.URL)
	t.Setenv("DEBUGINFOD_TIMEOUT", "")
	const skipped, waiting = "has not answered within 5s", "Waiting for the debuginfod server"
	var commands []func()
	for command, want := range map[string]string{
		"list": skipped, "info checkout": skipped, "report checkout": skipped,
		"info checkout --symbols": waiting, "gate deployment/checkout": waiting, "debug checkout": waiting,
	} {
		c := clustertest.New(t, Command)
		c.RollOut(3)
		crash := c.CrashStripped("checkout-v2-a", "v2", time.Minute, program, "parse")
		c.Dump("checkout", time.Hour, nil).Status.Summary = crash.Status.Summary
		commands = append(commands, func() {
			ctx, interrupt := context.WithCancel(t.Context())
			defer interrupt()
			a := c.App()
			a.ErrOut = writerFunc(func(p []byte) (int, error) {
				if bytes.Contains(p, []byte(waiting)) {
					interrupt()
				}
				return c.Err.Write(p)
			})
			code := a.Run(ctx, Command(a), append(strings.Fields(command), "--server="+c.HTTP.URL, "--namespace=shop"))
			text := c.Err.String()
			if !strings.Contains(text, want) || want == skipped && (code != 0 || strings.Count(text, server.URL) != 1) {
				t.Errorf("%s exits with %d after %q, want one line with the server and %q", command, code, text, want)
			}
		})
	}
	var running sync.WaitGroup
	for _, run := range commands {
		running.Go(run)
	}
	running.Wait()
}

type writerFunc func([]byte) (int, error)

func (f writerFunc) Write(p []byte) (int, error) { return f(p) }

// debug searches symbols for its first frame, and then the files of the process.
func TestDebugWaitsOnceForASymbolServerThatHangs(t *testing.T) {
	program, _, core := stacktest.CrashInLibrary(t)
	var requests atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		<-r.Context().Done()
	}))
	t.Setenv("DEBUGINFOD_CACHE_PATH", t.TempDir())
	t.Setenv("DEBUGINFOD_URLS", server.URL)
	t.Setenv("DEBUGINFOD_TIMEOUT", "1")
	c := clustertest.New(t, Command)
	crash := c.CrashStripped("checkout", "v1", 2*time.Hour, program, "main")
	c.Dump("checkout", time.Hour, clustertest.Read(t, core)).Status.Summary = crash.Status.Summary
	required.NoError(t, os.Remove(program))
	c.Exec = func(context.Context, cli.Program) error { return nil }
	c.Expect(0, []string{"no file for " + program}, "debug", "checkout")
	if server.Close(); requests.Load() > 1 {
		t.Errorf("debug has waited for %d requests, want one", requests.Load())
	}
}
