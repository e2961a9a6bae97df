// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"example.io/coredump/cmd/kubectl-coredump/download"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace/stacktest"
)

func TestCommandsWithStacksFindSymbols(t *testing.T) {
	c := clustertest.New(t, Command)
	program := stacktest.Build(t, 1)
	group := "group/" + crashgroup.Name(c.CrashStripped("checkout", "v1", time.Hour, program, "parse"))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/buildid/"+download.BuildID(program)+"/debuginfo" {
			http.ServeFile(w, r, program)
		} else {
			http.NotFound(w, r)
		}
	}))
	defer server.Close()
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
