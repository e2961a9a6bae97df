// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestDebugLocally(t *testing.T) {
	c := clustertest.New(t, Command)
	c.InstallOnly("gdb", "lldb", "dlv")
	content := bytes.Repeat([]byte("core"), 10_000)
	d := c.Dump("checkout", time.Hour, content)
	executable := filepath.Join(c.Dir, "-server")
	if err := os.WriteFile(executable, nil, 0o700); err != nil {
		t.Fatal(err)
	}
	core := filepath.Join(c.Dir, "app-server-"+d.Name[strings.LastIndexByte(d.Name, '.')+1:]+".core")
	for debugger, want := range map[string][]string{
		"gdb": {"gdb", "-nx", "-iex", "set auto-load off", "-iex", "set osabi GNU/Linux", "-iex", "set pagination off", "-iex", loadPrinters,
			"-ex", python(registersScript), "-batch", "-ex", "bt", executable, core},
		"lldb":  {"lldb", "--no-lldbinit", "-O", "settings set target.preload-symbols false", "-batch", "-ex", "bt", "--core", core, executable},
		"dlv":   {"dlv", "core", "--allow-non-terminal-interactive", "-batch", "-ex", "bt", executable, core},
		"delve": {"dlv", "core", "--allow-non-terminal-interactive", "-batch", "-ex", "bt", executable, core},
	} {
		var ran cli.Program
		c.Exec = func(_ context.Context, p cli.Program) error { ran = p; return nil }
		c.Expect(0, []string{"warning: a core can attack the debugger"}, "debug", "checkout", "--debugger="+debugger,
			"--executable="+executable, "--dir="+c.Dir, "--", "-batch", "-ex", "bt")
		if !slices.Equal(ran.Args, want) || !ran.Interactive {
			t.Errorf("%s: ran %q, want %q", debugger, ran.Args, want)
		}
	}
	if got, err := os.ReadFile(core); err != nil || !bytes.Equal(got, content) {
		t.Errorf("%d bytes, %v", len(got), err)
	}
	c.Exec = func(ctx context.Context, p cli.Program) error {
		return exec.CommandContext(ctx, "/bin/sh", "-c", "exit 42").Run()
	}
	c.Expect(42, nil, "debug", "checkout", "--executable="+executable, "--dir="+c.Dir)
	c.Expect(2, []string{"no such file"}, "debug", "checkout", "--executable="+executable+"x", "--dir="+c.Dir)
	// Releases open the core anyway.
	c.Expect(42, []string{"warning: --executable " + c.Dir + " must be a file"}, "debug", "checkout", "--executable="+c.Dir, "--dir="+c.Dir)
	c.Expect(42, []string{"warning: --sysroot must be a directory"}, "debug", "checkout", "--sysroot="+executable, "--dir="+c.Dir)
	c.Expect(2, []string{"--dir must be a directory"}, "debug", "checkout", "--dir=")
}

func TestDebugACoreOfAnotherArchitecture(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core")).Status.Summary = &v1alpha1.CrashSummary{Architecture: "s390x"}
	for _, want := range []string{"gdb", "gdb-multiarch"} {
		c.InstallOnly("gdb", want)
		var ran cli.Program
		c.Exec = func(_ context.Context, p cli.Program) error { ran = p; return nil }
		c.Expect(0, nil, "debug", "checkout", "--dir="+t.TempDir())
		if ran.Args[0] != want {
			t.Errorf("ran %q, want %s", ran.Args, want)
		}
	}
}

func TestDebugWarnsAboutGDBForGo(t *testing.T) {
	c := clustertest.New(t, Command)
	c.InstallOnly("gdb", "lldb")
	d := c.Dump("checkout", time.Hour, []byte("core"))
	c.Exec = func(context.Context, cli.Program) error { return nil }
	for frame, want := range map[v1alpha1.CrashFrame]bool{
		{Function: "main.main", Language: "go"}:          true,
		{Function: "runtime.goexit.abi0", Language: "c"}: true, // a large program of Go 1.19
		{Function: "main", Language: "c"}:                false,
	} {
		d.Status.Summary = &v1alpha1.CrashSummary{Frames: []v1alpha1.CrashFrame{frame}}
		for _, debugger := range []string{"gdb", "lldb"} {
			c.Expect(0, nil, "debug", "checkout", "--debugger="+debugger, "--dir="+t.TempDir())
			if got := strings.Contains(c.Err.String(), "--debugger=delve"); got != (want && debugger == "gdb") {
				t.Errorf("%s, %+v: printed\n%s", debugger, frame, &c.Err)
			}
		}
	}
}

func TestDebugWarnsAboutATruncatedCore(t *testing.T) {
	c := clustertest.New(t, Command)
	c.InstallOnly("gdb")
	c.Exec = func(context.Context, cli.Program) error { return nil }
	d := c.Dump("checkout", time.Hour, []byte("core"))
	d.Status.Truncated = true
	d.Status.TruncatedReason = "the dump exceeds the size limit"
	c.Expect(0, []string{"a part of the memory is missing, because the dump exceeds the size limit"}, "debug", "checkout", "--dir="+c.Dir)
}

func TestDebugWarnsAboutAnInexactCore(t *testing.T) {
	c := clustertest.New(t, Command)
	c.InstallOnly("gdb")
	c.Exec = func(context.Context, cli.Program) error { return nil }
	c.Dump("checkout", time.Hour, []byte("core")).Status.Snapshot = &v1alpha1.SnapshotStatus{}
	c.Expect(0, []string{"The core is not exact", "snapshot with --exact"}, "debug", "checkout", "--dir="+c.Dir)
}

// A server that cannot send ranges, or a core of an unknown machine, leads to a download.
func TestDebugDownloadsIfNecessary(t *testing.T) {
	c := clustertest.New(t, Command)
	c.InstallOnly("gdb")
	content := bytes.Repeat([]byte("core"), 10_000)
	c.Dump("checkout", time.Hour, content)
	t.Chdir(c.Dir)
	var ran cli.Program
	c.Exec = func(_ context.Context, p cli.Program) error { ran = p; return nil }
	c.Expect(0, []string{"the whole core must be downloaded"}, "debug", "checkout")
	if got, err := os.ReadFile(ran.Args[len(ran.Args)-1]); err != nil || !bytes.Equal(got, content) {
		t.Errorf("%q: %d bytes, %v", ran.Args, len(got), err)
	}
}
