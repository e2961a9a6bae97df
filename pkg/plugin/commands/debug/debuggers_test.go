// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"bytes"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

// In a pod, the files of the process are below another directory. The debuggers accept commands
// from arguments or a pipe, and read no startup files.
func TestDebuggersFindTheFilesOfThePod(t *testing.T) {
	required.NoRaceDetector(t)
	program, library, core := stacktest.CrashInLibrary(t)
	root := t.TempDir()
	move := func(dir string) {
		stacktest.Run(t, "mkdir", "-p", filepath.Dir(root+dir))
		stacktest.Run(t, "mv", dir, root+dir)
	}
	move(filepath.Dir(program))
	move(filepath.Dir(library))
	const startup = "startup file was read"
	home := t.TempDir()
	for name, text := range map[string]string{".gdbinit": "echo " + startup, ".lldbinit": "platform shell echo " + startup} {
		if err := os.WriteFile(filepath.Join(home, name), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	open := func(t *testing.T, debugger, program, core, function, piped string, extra ...string) {
		t.Helper()
		t.Setenv("HOME", home)
		t.Chdir(home)
		args := commandLine(debugger, "@ROOT@", "@ROOT@"+program, core, extra)
		required.Programs(t, args[0])
		var out bytes.Buffer
		script := strings.Replace(findRoot, "root=/target", "root="+root, 1)
		err := cli.New().Exec(t.Context(), cli.Program{Args: append([]string{"sh", "-c", script, "sh"}, args...), In: strings.NewReader(piped), Out: &out, Err: &out})
		if err != nil || !strings.Contains(out.String(), function) || strings.Contains(out.String(), startup) {
			t.Errorf("%q: %v; want success, and output with %q and without %q:\n%s", args, err, function, startup, &out)
		}
	}
	t.Run("gdb", func(t *testing.T) {
		open(t, "gdb", program, core, "checkout_total (p=0x0) at ", "", "-batch", "-ex", "bt")
	})
	t.Run("lldb", func(t *testing.T) {
		open(t, "lldb", program, core, "checkout_total(p=0x0000000000000000) at total.c:1", "", "--batch", "-o", "bt")
	})
	t.Run("delve", func(t *testing.T) {
		required.Programs(t, "dlv")
		t.Setenv("GOFLAGS", "")
		source := filepath.Join(t.TempDir(), "server.go")
		const code = "package main\n//go:noinline\nfunc checkoutTotal(p *int) { *p = 42 }\nfunc main() { checkoutTotal(nil) }"
		if err := os.WriteFile(source, []byte(code), 0o600); err != nil {
			t.Fatal(err)
		}
		program := strings.TrimSuffix(source, ".go")
		stacktest.Run(t, "go", "build", "-o", program, source)
		core, _ := stacktest.Crash(t, program)
		move(filepath.Dir(program))
		open(t, "delve", program, core, "main.checkoutTotal", "bt\n")
	})
}

func TestGDBPrintsStringsButRunsNoScriptOfTheProgram(t *testing.T) {
	required.NoRaceDetector(t)
	program := stacktest.Compile(t, "shop.cc", `#include <string>
#include <vector>
asm(".pushsection .debug_gdb_scripts, \"MS\", @progbits, 1; .byte 4; .asciz \"name\\nprint('script' + ' ran')\"; .popsection");
int convert(std::string currency, std::vector<int> prices) { return *(volatile int *)0; }
int main() { return convert("CHF", {7}); }`, "-g")
	if err := os.WriteFile(program+"-gdb.py", []byte("print('script' + ' ran')"), 0o600); err != nil {
		t.Fatal(err)
	}
	core, _ := stacktest.Crash(t, program)
	args := commandLine("gdb", "", program, core, []string{"-iex", "set auto-load safe-path /", "-batch", "-ex", "info args"})
	out := stacktest.Run(t, args[0], args[1:]...)
	if !strings.Contains(out, `currency = "CHF"`) || !strings.Contains(out, "= {7}") || strings.Contains(out, "script ran") {
		t.Errorf("want the values of the string and the vector, and no output of a script:\n%s", out)
	}
}

func TestGDBWithoutTheLibraryOfPythonPrintsNoError(t *testing.T) {
	required.NoRaceDetector(t)
	required.Programs(t, "gdb")
	out, err := exec.Command("gdb", "-nx", "-batch", "-iex", `python import sys; sys.modules["glob"] = None`, "-iex", loadPrinters).CombinedOutput()
	if err != nil || len(out) > 0 {
		t.Errorf("gdb printed %q and ended with the error %v, want neither", out, err)
	}
}
