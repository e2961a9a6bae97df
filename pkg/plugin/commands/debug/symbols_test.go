// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

// The program exists only below the directory. The library is stripped, and has its debug file
// there.
func TestDebugFindsFilesAndSymbolsByBuildID(t *testing.T) {
	required.Programs(t, "lldb")
	t.Setenv("DEBUGINFOD_URLS", "")
	t.Setenv("DEBUGINFOD_CACHE_PATH", t.TempDir())
	program, library, core := stacktest.CrashInLibrary(t)
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	dir := t.TempDir()
	place := func(file, kind string) string {
		parent := filepath.Join(dir, "buildid", dumpfiles.BuildID(file))
		required.NoError(t, os.MkdirAll(parent, 0o700))
		return filepath.Join(parent, kind)
	}
	required.NoError(t, os.Rename(program, place(program, "executable")))
	stacktest.Run(t, "objcopy", "--only-keep-debug", library, place(library, "debuginfo"))
	stacktest.Run(t, "strip", library)
	stack := []string{"total.c:1", "server.c:1"}
	open(c, stack, "--symbol-path="+dir, "--", "-batch", "-ex", "bt")
	open(c, stack, "--symbol-path="+dir, "--debugger=lldb", "--", "--batch", "-o", "bt")
	c.Expect(2, []string{"--symbol-path: ", "no such file"}, "debug", "checkout", "--symbol-path=missing")
	c.Expect(2, []string{"not both"}, "debug", "checkout", "--symbol-path="+dir, "--debugger-image=gdb")
	t.Setenv("DEBUGINFOD_URLS", "file://"+dir)
	open(c, stack, "--debugger=lldb", "--", "--batch", "-o", "bt")
}

func TestDebugFindsTheLibraryOfMuslBehindItsLink(t *testing.T) {
	t.Setenv("DEBUGINFOD_URLS", "")
	program := filepath.Join(t.TempDir(), "server")
	source := "#include <string.h>\nint main(int n, char **args) { return strlen(args[n]); }"
	required.NoError(t, os.WriteFile(program+".c", []byte(source), 0o600))
	stacktest.Run(t, "musl-gcc", "-Wl,--build-id", "-o", program, program+".c")
	core, _ := stacktest.Crash(t, program)
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	open(c, []string{"strlen ("}, "--", "-batch", "-ex", "bt")
	open(c, []string{"strlen ("}, "--dir="+c.Dir, "--", "-batch", "-ex", "bt")
}

func TestDebuggersLoadNoOtherFileForAMissingLibrary(t *testing.T) {
	required.Programs(t, "lldb")
	t.Setenv("DEBUGINFOD_URLS", "")
	_, library, core := stacktest.CrashInLibrary(t)
	other := stacktest.Compile(t, "other.c", `void false_function(void) { asm(".skip 4096, 0x90"); }`, "-g", "-fPIC", "-shared")
	required.NoError(t, os.Rename(other, library))
	c := clustertest.New(t, Command)
	c.Exec = cli.New().Exec
	c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	for _, args := range []string{"--debugger=lldb -- --batch -o bt", "--debugger=lldb --dir=" + c.Dir + " -- --batch -o bt", "-- -batch -ex bt"} {
		open(c, []string{"no file for " + library, "#0"}, strings.Fields(args)...)
		if strings.Contains(c.Out.String(), "false_function") {
			t.Errorf("debug %s shows a function of another build:\n%s", args, &c.Out)
		}
	}
}

func TestDebugSaysThatSymbolPathAddsLines(t *testing.T) {
	t.Setenv("DEBUGINFOD_URLS", "")
	program, library, core := stacktest.CrashInLibrary(t)
	stacktest.Run(t, "objcopy", "--only-keep-debug", library, library+".debug")
	stacktest.Run(t, "strip", library) // it still exports its names
	c := clustertest.New(t, Command)
	c.Exec = func(context.Context, cli.Program) error { return nil }
	d := c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	for _, test := range []struct {
		module, args string
		want         bool
	}{
		{library, "", true},
		{library, "--dir=" + c.Dir + " -- -batch", true},
		{library, "--symbol-path=" + library + ".debug", false},
		{program, "", false},
	} {
		d.Status.Summary = &v1alpha1.CrashSummary{TID: 1, Frames: []v1alpha1.CrashFrame{{Function: "checkout_total", Address: "0x1000", Module: test.module}}}
		open(c, []string{"Look first at "}, strings.Fields(test.args)...)
		if got := strings.Contains(c.Err.String(), "has no debug information. For lines and variables, add --symbol-path"); got != test.want {
			t.Errorf("debug %s for a crash in %s printed:\n%s\nwant the hint: %t", test.args, test.module, &c.Err, test.want)
		}
	}
}

func TestHelpSaysHowDelveFindsSources(t *testing.T) {
	clustertest.New(t, Command).Expect(0, []string{"config substitute-path", "dlv"}, "debug", "--help")
}
