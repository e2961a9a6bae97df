// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/minimalcore"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// goCore runs a Go program in gdb until its runtime aborts it, or until a breakpoint that a command
// sets. It returns the path of the core.
func goCore(t *testing.T, program, argument string, commands ...string) string {
	t.Helper()
	core := filepath.Join(t.TempDir(), "core")
	args := []string{"-nx", "-batch", "-iex", "set auto-load off", program}
	setup := []string{"set environment GOTRACEBACK crash", "handle SIGURG SIGSEGV SIGQUIT nostop noprint pass"}
	for _, command := range slices.Concat(setup, commands, []string{"run " + argument, "generate-core-file " + core}) {
		args = append(args, "-ex", command)
	}
	stacktest.Run(t, "gdb", args...)
	return core
}

// expectNo fails the test if the last command has printed one of the texts.
func expectNo(c *clustertest.Cluster, texts ...string) {
	c.Helper()
	for _, text := range texts {
		if output := c.Out.String() + c.Err.String(); strings.Contains(output, text) {
			c.Errorf("debug printed %q:\n%s", text, output)
		}
	}
}

// minimal returns the path of the result of download --minimal for a core.
func minimal(t *testing.T, core string) string {
	t.Helper()
	whole := bytes.NewReader(clustertest.Read(t, core))
	_, files := stacktest.Files(t, core)
	pages, err := minimalcore.Select(whole, whole.Size(), func(*corefile.Core) []stacktrace.File { return files })
	required.NoError(t, err)
	var small bytes.Buffer
	required.NoError(t, minimalcore.Write(&small, whole, whole.Size(), pages))
	required.NoError(t, os.WriteFile(core+".minimal", small.Bytes(), 0o600))
	return core + ".minimal"
}

func TestGDBPrintsNoStaleRegisterOfGo(t *testing.T) {
	required.Programs(t, "gdb")
	program := stacktest.BuildGo(t, "testdata/registers.go")
	outer := []string{"id=4711", " in main.main (", "use --debugger=delve"}
	for mode, frame := range map[string]string{
		"index": "main.pick (o=<optimized out>, index=<optimized out>",
		"leaf":  "main.leaf (o=<optimized out>, c=<optimized out>",
		"busy":  "rate=977",
	} {
		t.Run(mode, func(t *testing.T) {
			core := goCore(t, program, mode)
			want := append(slices.Clone(outer), frame)
			c := typing(t, core, "bt")
			open(c, want)
			expectNo(c, "wrong values", "Python Exception")
			open(c, want, "--dir="+c.Dir, "--", "-batch", "-ex", "bt")
			if mode != "index" {
				return
			}
			c.Dumps[0].Status.Summary = nil // as if the node could not read the program
			open(c, []string{frame}, "--", "-batch", "-ex", "bt")
			c = typing(t, minimal(t, core), "bt")
			open(c, want)
			open(c, want, "--dir="+c.Dir)
		})
	}
}

func TestInnermostFrameOfGoKeepsItsArguments(t *testing.T) {
	program := stacktest.BuildGo(t, "testdata/registers.go")
	c := typing(t, goCore(t, program, "spin", "break main.spin"), "")
	open(c, []string{"rate=977", "$1 = 5990", " in main.main ("}, "--", "-batch", "-ex", "bt", "-ex", "print o.cents")
}

func TestFaultInCKeepsItsArgumentsWithCgo(t *testing.T) {
	t.Setenv("GOFLAGS", "")
	t.Setenv("CGO_ENABLED", "1")
	c := typing(t, kerneltest.Core(t, []string{"GOTRACEBACK=crash"}, build(t, "cgo.go", "go", "build")), "bt")
	open(c, []string{"total (price=0x0)", " in main.main ("})
	expectNo(c, "wrong values", "Python Exception")
}

func TestDebugSaysWhereGDBStopsForGoOnARM64(t *testing.T) {
	for architecture, want := range map[string]string{"arm64": "callers of Go's signal handler", "amd64": "For goroutines"} {
		var dump v1alpha1.CoreDump
		dump.Status.Summary = &v1alpha1.CrashSummary{Architecture: architecture, Frames: []v1alpha1.CrashFrame{{Language: string(stacktrace.Go)}}}
		var out strings.Builder
		(&options{debugger: "gdb"}).selectDebugger(&out, &dump)
		if !strings.Contains(out.String(), want) || !strings.Contains(out.String(), "--debugger=delve") {
			t.Errorf("on %s, debug prints %q, want %q and delve", architecture, &out, want)
		}
	}
}

func TestGDBWithoutPythonSaysThatValuesOfGoAreWrong(t *testing.T) {
	core, _ := stacktest.Crash(t, stacktest.Compile(t, "main.c", "int main(void) { return *(volatile int *)0; }", "-g"))
	c := typing(t, core, "")
	run := c.Exec
	c.Exec = func(ctx context.Context, p cli.Program) error {
		for i, arg := range p.Args {
			if strings.HasPrefix(arg, "python ") {
				p.Args[i] = "guile 1" // fails like the command python of such a gdb
			}
		}
		return run(ctx, p)
	}
	open(c, []string{"#0 "}, "--", "-batch", "-ex", "bt")
	expectNo(c, "wrong values")
	c.Dumps[0].Status.Summary.Frames[0].Language = string(stacktrace.Go)
	open(c, []string{"warning: gdb prints wrong values", "#0 "}, "--", "-batch", "-ex", "bt")
}
