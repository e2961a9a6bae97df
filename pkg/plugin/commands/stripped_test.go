// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

func TestSymbolsAreFoundAnywhereBelowADirectory(t *testing.T) {
	t.Setenv("DEBUGINFOD_URLS", "")
	c := clustertest.New(t, Command)
	program := stacktest.Build(t, 1)
	c.CrashStripped("checkout", "v1", time.Hour, program, "parse")
	dir := t.TempDir()
	required.NoError(t, os.MkdirAll(dir+"/v1/linux", 0o700))
	stacktest.Run(t, "mkfifo", dir+"/pipe")
	stacktest.Run(t, "strip", "-o", dir+"/stripped", program)
	stacktest.Run(t, "strip", "-g", "-o", dir+"/only-names", program)
	stacktest.Run(t, "objcopy", "--only-keep-debug", program, dir+"/v1/linux/any-name")
	link := filepath.Join(t.TempDir(), "artifacts")
	required.NoError(t, os.Symlink(dir, link))
	for _, path := range []string{dir, link} {
		c.Expect(0, []string{"null pointer in parse (http.c:2)"}, "info", "checkout", "--symbol-path="+path)
	}
}

func TestDocumentedPipelineKeepsSymbols(t *testing.T) {
	required.Programs(t, "objcopy", "strip")
	t.Setenv("DEBUGINFOD_URLS", "")
	t.Setenv("VERSION", "v1")
	c := clustertest.New(t, Command)
	program := stacktest.Build(t, 1)
	c.CrashStripped("checkout", "v1", time.Hour, program, "parse")
	session := transcript.Owned(t)[0]
	_, script, _ := strings.Cut(string(clustertest.Read(t, session.Path)), "```bash\n")
	script, _, _ = strings.Cut(script, "```")

	t.Chdir(t.TempDir())
	stacktest.Run(t, "cp", program, "server")
	stacktest.Run(t, "bash", "-euc", script)
	c.Expect(0, nil, strings.Fields(strings.ReplaceAll(session.Line, "'", ""))[2:]...)
	if got := transcript.Screen(c.Out.String()); got != session.Output {
		t.Errorf("%s prints\n%swant the output in %s:\n%s", session.Line, got, session.Path, session.Output)
	}
}

func TestLibrariesWithoutSymbolsShareOneWarning(t *testing.T) {
	t.Setenv("DEBUGINFOD_URLS", "")
	c := clustertest.New(t, Command)
	program := stacktest.Build(t, 1)
	s := c.CrashStripped("checkout", "v1", time.Hour, program, "parse").Status.Summary
	for _, id := range []string{"aaaa", "bbbb", "cccc", "dddd", "eeee"} {
		s.Modules = append(s.Modules, v1alpha1.CrashModule{Path: "/lib/" + id + ".so", BuildID: id})
		s.Frames = append(s.Frames, v1alpha1.CrashFrame{Module: "/lib/" + id + ".so"})
	}
	c.Expect(0, []string{"in parse (http.c:2)"}, "info", "checkout", "--symbol-path="+program)
	if want := "warning: no symbols for /lib/aaaa.so, /lib/bbbb.so, /lib/cccc.so and 2 more\n"; c.Err.String() != want {
		t.Errorf("the warnings are %q, want %q", &c.Err, want)
	}
	c.Expect(0, []string{"no symbols for /app/server, ", "/bin/sh has build ID"}, "info", "checkout", "--symbol-path=/bin/sh")
}

func TestInfoSaysHowToGetAMissingName(t *testing.T) {
	t.Setenv("DEBUGINFOD_URLS", "")
	c := clustertest.New(t, Command)
	program := stacktest.Build(t, 1)
	group := "group/" + crashgroup.Name(c.CrashStripped("checkout", "v1", time.Hour, program, "parse"))
	for _, name := range []string{"checkout", group} {
		c.Expect(0, []string{"\nsymbols: server is stripped", "--symbol-path", "DEBUGINFOD_URLS.\n"}, "info", name)
		if c.Expect(0, nil, "info", name, "--symbol-path="+program); strings.Contains(c.Out.String(), "symbols:") {
			t.Errorf("info %s: want no hint if the function has a name:\n%s", name, &c.Out)
		}
	}
}

func TestProgramThatTheNodeHasNotReadIsNotCalledStripped(t *testing.T) {
	t.Setenv("DEBUGINFOD_URLS", "")
	program := stacktest.Compile(t, "server.c", "int parse(int *p) { return *p; }\nint main(void) { return parse(0); }", "-g", "-Wl,--build-id")
	file, _ := stacktest.Crash(t, program)
	core, _ := stacktest.Files(t, file)
	withoutFiles, err := tracer.Trace(core, nil)
	required.NoError(t, err)
	for mode, report := range map[v1alpha1.CaptureMode]*stacktrace.Report{v1alpha1.CaptureFile: nil, v1alpha1.CapturePipe: withoutFiles} {
		c := clustertest.New(t, Command)
		d := c.Dump("checkout", time.Hour, clustertest.Read(t, file))
		d.Spec.Capture.Mode = mode
		d.Status.Summary = crash.Summary(core.CrashInfo(), report)
		for _, name := range []string{"checkout", "group/" + crashgroup.Name(d.PodCrash())} {
			c.Expect(0, []string{"symbols: server was not available on the node", "--symbol-path"}, "info", name)
			if strings.Contains(c.Out.String(), "strip") {
				t.Errorf("mode %s: info %s speaks of strip, although the program has symbols:\n%s", mode, name, &c.Out)
			}
			c.Expect(0, []string{"parse (server.c:1)"}, "info", name, "--symbol-path="+program)
		}
	}
}

func TestNativeStackOfACoreFileSaysThatCallersCanBeMissing(t *testing.T) {
	const note = "Callers can be missing for a core file. debug with --sysroot or --debugger-image shows them."
	for _, test := range []struct {
		mode     v1alpha1.CaptureMode
		function string
		language stacktrace.Language
		want     bool
	}{
		{v1alpha1.CaptureFile, "", "", true},
		{v1alpha1.CaptureFile, "parse", stacktrace.CPlusPlus, true},
		{v1alpha1.CaptureFile, "parse", stacktrace.Go, false},
		{v1alpha1.CapturePipe, "parse", stacktrace.CPlusPlus, false},
	} {
		c := clustertest.New(t, Command)
		record := c.Crash("checkout", time.Hour, clustertest.Limited)
		record.Spec.Capture.Mode = test.mode
		record.Status.Summary.Frames = []v1alpha1.CrashFrame{{Function: test.function, Language: string(test.language), Module: "/app/server"}}
		for _, name := range []string{"checkout", "group/" + crashgroup.Name(record)} {
			for _, command := range []string{"info", "info --all", "report", "report -o markdown"} {
				c.Expect(0, nil, append(strings.Fields(command), name)...)
				_, below, _ := strings.Cut(c.Out.String(), "Stack")
				if strings.Contains(below, note) != test.want {
					t.Errorf("%+v: %s %s prints\n%swant %q below the stack: %t", test, command, name, &c.Out, note, test.want)
				}
			}
		}
	}
}

func TestKnownBugOfAStrippedProgramIsNotNewInTheNextBuild(t *testing.T) {
	t.Setenv("DEBUGINFOD_URLS", "")
	c := clustertest.New(t, Command)
	c.RollOut(3)
	v1 := stacktest.Build(t, 1)
	v2 := stacktest.Build(t, 64)
	paths := "--symbol-path=" + v1 + "," + v2
	old := crashgroup.Name(c.CrashStripped("checkout-v1-a", "v1", 20*24*time.Hour, v1, "parse"))
	known := crashgroup.Name(c.CrashStripped("checkout-v2-a", "v2", time.Minute, v2, "parse"))
	other := crashgroup.Name(c.CrashStripped("checkout-v2-b", "v2", time.Minute, v2, "render"))
	for _, since := range []string{"--since=30d", "--since=1h"} {
		c.Expect(0, nil, "list", "--group", since, paths)
		for name, history := range map[string]string{known: "for 20 days", other: "new"} {
			if !regexp.MustCompile(name + ".* " + history).MatchString(c.Out.String()) {
				t.Errorf("list %s: want the history %q for %s:\n%s", since, history, name, &c.Out)
			}
		}
	}
	c.Expect(0, []string{"First seen 20 days ago", old}, "info", "--all", "group/"+known, paths)
}
