// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
)

func TestDebugUsesLLDBIfOnlyThatIsInstalled(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	d.Status.Summary = &v1alpha1.CrashSummary{Architecture: "s390x", Frames: []v1alpha1.CrashFrame{{Function: "main.main", Language: "go"}}}
	for installed, want := range map[string]string{"lldb": "lldb", "lldb dlv": "lldb", "lldb gdb": "gdb", "lldb gdb-multiarch": "gdb-multiarch"} {
		c.InstallOnly(strings.Fields(installed)...)
		var ran string
		c.Exec = func(_ context.Context, p cli.Program) error { ran = p.Args[0]; return nil }
		c.Expect(0, []string{"--debugger=delve"}, "debug", "checkout", "--dir="+c.Dir)
		if ran != want {
			t.Errorf("with %s, debug ran %q, want %s", installed, ran, want)
		}
		if said := strings.Contains(c.Err.String(), "debug uses lldb"); said != (want == "lldb") {
			t.Errorf("with %s, debug must name lldb if, and only if, it uses it:\n%s", installed, &c.Err)
		}
	}
}

func TestDebugInAPodKeepsGDBOnAMachineWithLLDB(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core"))
	c.InstallOnly("lldb")
	c.Denied["create pods"] = true
	c.Expect(3, nil, "debug", "checkout", "--debugger-image=tools:1")
	if strings.Contains(c.Err.String(), "lldb") {
		t.Errorf("debug printed %q, want the gdb of the image", &c.Err)
	}
}

func TestDebugSearchesForItsDebuggerBeforeAnyDownload(t *testing.T) {
	c := clustertest.New(t, Command)
	c.AddContext(c.Dump("checkout", time.Hour, []byte("core")), contextarchive.File{Name: contextarchive.StacksFile, Data: []byte("{}")})
	t.Chdir(c.Dir)
	for _, test := range []struct{ installed, args, missing string }{
		{"", "", "gdb"},
		{"", "--download", "gdb"},
		{"lldb", "--debugger=gdb", "gdb"},
		{"lldb", "--download -- -batch -ex bt", "gdb"},
		{"gdb", "--debugger=lldb --download", "lldb"},
		{"gdb lldb", "--debugger=delve", "dlv"},
	} {
		c.InstallOnly(strings.Fields(test.installed)...)
		c.Requests = nil
		want := []string{"error: " + test.missing + " is not installed", "with --debugger,", "--debugger-image"}
		c.Expect(1, want, append([]string{"debug", "checkout"}, strings.Fields(test.args)...)...)
		if slices.ContainsFunc(c.Requests, func(r string) bool { return strings.Contains(r, "/dump") }) {
			t.Errorf("%+v: debug sent %q, want no download", test, c.Requests)
		}
	}
}
