// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"cmp"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/pkg/storage/contextarchive"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// typing returns a cluster with a core of checkout, and with a user who types commands.
func typing(t *testing.T, core, commands string) *clustertest.Cluster {
	t.Helper()
	t.Setenv("DEBUGINFOD_URLS", "")
	c := clustertest.New(t, Command)
	report, err := tracer.Trace(stacktest.Files(t, core))
	required.NoError(t, err)
	d := c.Dump("checkout", time.Hour, clustertest.Read(t, core))
	d.Spec.Process.Executable = report.Crash.Executable
	d.Status.Summary = crash.Summary(report.Crash, report)
	stacks, err := json.Marshal(report)
	required.NoError(t, err)
	c.AddContext(d, contextarchive.File{Name: contextarchive.StacksFile, Data: stacks})
	c.Exec = func(ctx context.Context, p cli.Program) error {
		p.In = strings.NewReader(commands + "\n")
		return cli.New().Exec(ctx, p)
	}
	return c
}

func TestGDBOpensInTheThreadWithTheFirstError(t *testing.T) {
	c := typing(t, stacktest.CrashWithHandler(t), "print currency")
	want := []string{"Look first at convert at ", `$1 = 0x`, `"CHF"`}
	open(c, want)
	open(c, want, "--dir="+c.Dir)
	open(c, want, "--", "-d", c.Dir, "--directory="+c.Dir, "-q")
	script := []string{want[0], "pipe the commands into debug", "[Current thread is 1 ", `No symbol "currency"`}
	open(c, script, "--", "-d", c.Dir, "-ex", "thread")
}

func TestGDBSpeaksItsMachineInterface(t *testing.T) {
	c := typing(t, stacktest.CrashWithHandler(t), "7-stack-info-frame\n-gdb-exit")
	open(c, []string{`7^done,frame={level="`, `func="convert"`}, "--", "--interpreter=mi")
	for line := range strings.Lines(c.Out.String()) {
		if !strings.ContainsAny(line[:1], "~&=*^(7") {
			t.Errorf("the standard output has the line %q, want only records of GDB/MI", line)
		}
	}
}

func TestGDBOpensAtTheFunctionWithTheBug(t *testing.T) {
	for name, source := range map[string]string{
		"assertion.c": `#include <assert.h>
int reserve(int items) { assert(items < 42); return reserve(items + 1); }
int main(void) { return reserve(40); }`,
		"library.c": `#include <string.h>
int reserve(int items, char *label) { return items + strlen(label); }
int main(void) { return reserve(42, 0); }`,
		"inlined.c": `#include <stdlib.h>
static inline __attribute__((always_inline)) void die(int items) { abort(); }
int reserve(int items) {
  if (items == 42) die(0);
  return 0;
}
int main(void) { return reserve(42); }`,
		"panic.rs": `fn reserve(items: usize) -> i32 { vec![1, 2][items] }
fn main() { reserve(42); }`,
	} {
		t.Run(name, func(t *testing.T) {
			flags := []string{"-g"}
			if filepath.Ext(name) == ".rs" {
				flags = append(flags, "-Cpanic=abort")
			}
			core, _ := stacktest.Crash(t, stacktest.Compile(t, name, source, flags...))
			open(typing(t, core, "print items"), []string{"$1 = 42"})
		})
	}
}

// Without names, the record blames the code of abort in the static program.
func TestGDBOpensAtTheBugOfAStrippedProgram(t *testing.T) {
	program := stacktest.Compile(t, "shop.c", `#include <assert.h>
int reserve(int items) { assert(items < 42); return 0; }
int main(void) { return reserve(42); }`, "-g", "-static", "-Wl,--build-id")
	stacktest.Run(t, "strip", "-o", program+"-stripped", program)
	core, _ := stacktest.Crash(t, program+"-stripped")
	open(typing(t, core, "print items"), []string{"$1 = 42"}, "--executable="+program)
}

func TestDebuggersOpenAtAPanicOfGo(t *testing.T) {
	required.Programs(t, "dlv")
	t.Setenv("GOFLAGS", "")
	program := filepath.Join(t.TempDir(), "server")
	const source = "package main\nfunc reserve(items int) int { return []int{1}[items] }\nfunc main() { reserve(42) }"
	required.NoError(t, os.WriteFile(program+".go", []byte(source), 0o600))
	stacktest.Run(t, "go", "build", "-gcflags=-N -l", "-o", program, program+".go")
	c := typing(t, kerneltest.Core(t, []string{"GOTRACEBACK=crash"}, program), "print items + 1000")
	open(c, []string{"$1 = 1042"})
	open(c, []string{"(dlv) 1042"}, "--debugger=delve", "--dir="+c.Dir)
}

func TestDebuggersInAPodOpenAtTheOrigin(t *testing.T) {
	c := clustertest.New(t, Command)
	d := c.Dump("checkout", time.Hour, []byte("core"))
	d.Status.Summary = &v1alpha1.CrashSummary{TID: 8, Frames: []v1alpha1.CrashFrame{{Function: "reserve", File: "a.c", Line: 3, Address: "0x10"}}}
	var sent string // all arguments and files
	c.Exec = func(_ context.Context, p cli.Program) error {
		input, err := io.ReadAll(cmp.Or[io.Reader](p.In, strings.NewReader("")))
		sent += strings.Join(p.Args, " ") + "\n" + string(input)
		if slices.Contains(p.Args, "sha256sum") {
			_, err = io.WriteString(p.Out, d.Status.SHA256+" core")
		}
		return err
	}
	for debugger, texts := range map[string][]string{
		"gdb":   {"select(8, [(16, 3)])"},
		"delve": {"select([(16, 3)])", "cat >/coredump/init\nthread 8\nsource /coredump/origin.star\n", "--init /coredump/init"},
		"lldb":  nil,
	} {
		c.Expect(0, []string{"reserve at a.c:3, in the thread with ID 8"}, "debug", "checkout", "--debugger="+debugger, "--debugger-image=tools:1")
		for _, text := range texts {
			if !strings.Contains(sent, text) {
				t.Errorf("the pod of %s has not received %q:\n%s", debugger, text, sent)
			}
		}
	}
}

func TestGDBPassesTheFramesOfMusl(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		t.Skip("the unwinder supports only amd64")
	}
	for name, test := range map[string]struct{ statement, level, items string }{
		"assertion":     {"assert(label)", "-O0", "42"},
		"leaf":          {"sum = strlen(label)", "-O2", "42"},
		"double free":   {"char *volatile p = malloc(9); free(p); free(p)", "-O0", "42"},
		"lost register": {`printf("a %s b", label + 8)`, "-O2", "<optimized out>"},
	} {
		t.Run(name, func(t *testing.T) {
			program := filepath.Join(t.TempDir(), "shop")
			required.NoError(t, os.WriteFile(program+".c", []byte(`#include <assert.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
volatile int sum = 42;
__attribute__((noipa)) int reserve(int items, char *label) { `+test.statement+`; return items; }
int main(void) { return reserve(sum, 0) + 1; }`), 0o600))
			stacktest.Run(t, "musl-gcc", "-g", test.level, "-Wl,--build-id", "-o", program, program+".c")
			core, _ := stacktest.Crash(t, program)
			c := typing(t, core, "bt\nprint items")
			open(c, []string{" in reserve (", " in main (", "$1 = " + test.items})
			open(c, []string{" in reserve (", " in main ("}, "--dir="+c.Dir, "--", "-batch", "-ex", "bt")
			c.Dumps[0].Status.Context = nil // release 0.5.0 stored no hints
			open(c, []string{" in reserve (", " in main (", "$1 = " + test.items})
		})
	}
}

func TestGDBSaysThatItLacksTheFunctionWithTheBug(t *testing.T) {
	c := typing(t, stacktest.CrashWithHandler(t), "")
	for i := range c.Dumps[0].Status.Summary.Frames {
		c.Dumps[0].Status.Summary.Frames[i].Address = "0x10"
	}
	open(c, []string{"gdb has not found that function"})
}
