// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package symbols

import (
	"debug/elf"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

// compareSymbols compares the symbols at addresses in all code of a file with those that gdb finds.
func compareSymbols(t *testing.T, program string) {
	t.Helper()
	m := stacktest.Module(t, program)
	const samples = 2000
	var addresses []uint64
	for _, s := range m.File.Sections {
		if s.Flags&elf.SHF_EXECINSTR != 0 && !strings.HasPrefix(s.Name, ".plt") {
			for i := range uint64(samples) {
				addresses = append(addresses, s.Addr+s.Size*i/samples)
			}
		}
	}
	slices.Sort(addresses)
	addresses = slices.Compact(addresses)
	commands := "set print demangle off\n"
	for _, address := range addresses {
		commands += fmt.Sprintf("info symbol %#x\n", address)
	}
	script := filepath.Join(t.TempDir(), "script")
	if err := os.WriteFile(script, []byte(commands), 0o600); err != nil {
		t.Fatal(err)
	}
	want := strings.Split(stacktest.Run(t, "gdb", "-batch", "-nx", "-iex", "set debuginfod enabled off",
		"-iex", "set debug-file-directory /nonexistent", "-x", script, program), "\n")
	names := functions(m.File, addresses)
	found := 0
	for i, address := range addresses {
		gdb, _, _ := strings.Cut(want[i], " ")
		gdb, _, _ = strings.Cut(gdb, "@")
		if strings.HasPrefix(want[i], "No symbol matches") {
			gdb = ""
		}
		if names[i] != gdb {
			t.Errorf("%#x is in %q, want %q", address, names[i], gdb)
		}
		if gdb != "" {
			found++
		}
	}
	t.Logf("compared %d addresses, %d in functions", len(addresses), found)
	if found == 0 {
		t.Error("gdb knows no function")
	}
}

const threeFunctions = `
#include <stdlib.h>
#include <stdio.h>
static __attribute__((noinline)) int hidden(int x) { if (x > 3) abort(); return printf("%d", x); }
int visible(int x) { return hidden(x) + 1; }
int same(int x) __attribute__((alias("visible")));
__attribute__((cold)) int rare(int x) { return hidden(x) + 2; }
__asm__(".text\nlabel: nop\nnop\nnop\n");
int main(int argc, char **argv) { return argc > 7 ? rare(argc) : same(argc); }
`

func TestSymbolsAreThoseOfGDB(t *testing.T) {
	for name, flags := range map[string][]string{
		"complete":          {"-O2"},
		"static":            {"-O2", "-static"},
		"exported":          {"-O2", "-rdynamic", "-s"},
		"function-sections": {"-O2", "-ffunction-sections", "-Wl,--gc-sections"},
	} {
		t.Run(name, func(t *testing.T) { compareSymbols(t, stacktest.Compile(t, "program.c", threeFunctions, flags...)) })
	}
	t.Run("stripped libc", func(t *testing.T) {
		const libc = "/lib/x86_64-linux-gnu/libc.so.6"
		if _, err := os.Stat(libc); err != nil {
			required.Missing(t, err.Error())
		}
		compareSymbols(t, libc)
	})
}

func TestSymbolsOfStrippedFileAreInDebugData(t *testing.T) {
	program := stacktest.Compile(t, "program.c", threeFunctions, "-O2", "-rdynamic")
	// As find-debuginfo of RPM does it.
	stacktest.Run(t, "objcopy", "--only-keep-debug", "--strip-debug", program, program+".debugdata")
	stacktest.Run(t, "xz", program+".debugdata")
	stacktest.Run(t, "objcopy", "-S", "--add-section", ".gnu_debugdata="+program+".debugdata.xz", program)
	m := stacktest.Module(t, program)
	if m.File.Section(".symtab") != nil {
		t.Fatal("the program is not stripped")
	}
	compareSymbols(t, program)
}
