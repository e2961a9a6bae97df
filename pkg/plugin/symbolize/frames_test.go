// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package symbolize

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/symbols"
)

func TestSymbolsComeFromTheExecutable(t *testing.T) {
	program := stacktest.Compile(t, "program.c", "int total(int x) { return x + 1; }\nint main(void) {\n  return total(1);\n}\n",
		"-g", "-O0", "-fcf-protection=none", "-Wl,--build-id")
	m := stacktest.Module(t, program)
	at, err := symbols.Values(m, "total", "main")
	if err != nil {
		t.Fatal(err)
	}
	const start = 0x55d000000000
	frame := func(address uint64) v1alpha1.CrashFrame {
		return v1alpha1.CrashFrame{Address: fmt.Sprintf("%#x", start+address), Module: "/app/server", Offset: fmt.Sprintf("%#x", address)}
	}
	const call = 14 // bytes until the return address in main
	c := &v1alpha1.PodCrash{}
	c.Spec.Process.SignalName = "SIGSEGV"
	c.Status.Summary = &v1alpha1.CrashSummary{
		Text: "SIGSEGV in /app/server+0x1129", Address: "0x0",
		Frames:  []v1alpha1.CrashFrame{frame(at["total"] + 4), frame(at["main"] + call), {Address: "0x7f00"}},
		Modules: []v1alpha1.CrashModule{{Path: "/app/server", BuildID: symbols.BuildID(m.File), Start: fmt.Sprintf("%#x", start)}, {Path: "/lib/libc.so.6", BuildID: "aa"}},
	}
	t.Setenv("DEBUGINFOD_URLS", "")
	var warnings strings.Builder
	r, err := (&Flags{paths: []string{program}}).Open(&warnings, "")
	if err != nil {
		t.Fatal(err)
	}
	defer r.Close()
	r.Crash(t.Context(), c)
	r.Warn()
	if want := "null pointer in total (program.c:1), called from main (program.c:3)"; c.Status.Summary.Text != want || warnings.Len() > 0 {
		t.Errorf("%q, want %q\n%s\n%+v", c.Status.Summary.Text, want, &warnings, c.Status.Summary.Frames)
	}
	const snapshot = "Snapshot of a running process with 1 thread"
	c.Spec.Process.Snapshot = true
	c.Status.Summary.Text = snapshot
	if r.Crash(t.Context(), c); c.Status.Summary.Text != snapshot {
		t.Errorf("a snapshot is described as %q, want %q", c.Status.Summary.Text, snapshot)
	}
	c.Status.Summary.Frames = append(c.Status.Summary.Frames, v1alpha1.CrashFrame{Address: "0x7f0000000000", Module: "/lib/libc.so.6"})
	r.Crash(t.Context(), c)
	r.Warn()
	if !strings.Contains(warnings.String(), "no symbols for /lib/libc.so.6") {
		t.Errorf("warnings = %q, want one about the missing symbols of libc.so.6", &warnings)
	}
	if _, err := (&Flags{paths: []string{os.DevNull + "/missing"}}).Open(&warnings, ""); err == nil {
		t.Error("a missing path is accepted")
	}
}

// The executable of the process has one more segment than the file with its debug information.
func TestSymbolsOfProgramThatPatchelfHasChanged(t *testing.T) {
	program := stacktest.Compile(t, "program.c", "int main(void) { return 0; }", "-g", "-no-pie", "-Wl,--build-id")
	m := stacktest.Module(t, program)
	at, err := symbols.Values(m, "main")
	if err != nil {
		t.Fatal(err)
	}
	main := v1alpha1.CrashFrame{Address: fmt.Sprintf("%#x", at["main"]), Module: "/app/server"}
	jumped := main // a caller that has ended with a jump
	jumped.Function = "main"
	got := []v1alpha1.CrashFrame{main, jumped}
	file := &module{m, map[uint64][]stacktrace.Frame{}}
	file.addFunctions([]*[]v1alpha1.CrashFrame{&got}, v1alpha1.CrashModule{Path: "/app/server", Start: "0x3ff000"})
	jumped = got[0]
	jumped.Line = 0
	if len(got) != 2 || got[0].Function != "main" || got[0].Line != 1 || got[1] != jumped {
		t.Errorf("got %+v, want main twice, and no line after the jump", got)
	}
}
