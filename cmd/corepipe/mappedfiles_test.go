// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"encoding/json"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	explain "example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// summarize runs a program that crashes in the container. It returns the summary of its crash
// record, and the location by which repeats are recognized.
func (h *host) summarize(program ...string) (s *v1alpha1.CrashSummary, location string) {
	h.t.Helper()
	cmd := exec.Command(program[0], program[1:]...)
	cmd.Env = []string{"MALLOC_ARENA_MAX=1"}
	kerneltest.StartIn(h.t, h.cgroup, cmd)
	kerneltest.Crash(h.t, cmd)
	e, _, _ := h.entry()
	b, err := e.ReadFile(spool.TraceFile, corestack.MaxOutput)
	must(h.t, err)
	must(h.t, h.spool.Remove(e.Name()))
	r := &stacktrace.Report{}
	must(h.t, json.Unmarshal(b, r))
	return explain.Summary(r.Crash, r), signature.Location(r)
}

// longDirectory returns a directory with a path of 250 bytes or more. The paths of 20,000 files in
// it exceed kernel.core_file_note_size_limit, so that the kernel omits the list of mapped files.
func longDirectory(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), strings.Repeat("d", 250))
	must(t, os.Mkdir(dir, 0o700))
	return dir
}

func TestStackDoesNotDependOnNumberOfMappedFiles(t *testing.T) {
	library := stacktest.Compile(t, "index.c", `#include <assert.h>
void merge_segments(void) { assert(0); }
void run(void (*function)(void)) { function(); }`, "-g", "-fPIC", "-shared")
	program := filepath.Join(t.TempDir(), "mapped")
	stacktest.Run(t, "gcc", "-g", "-o", program, "testdata/mapped.c", library)
	dir := t.TempDir()
	h := newHost(t)
	h.installCorestack()
	want, wantLocation := h.summarize(program, library, "10", "10", dir, "0")
	if !strings.HasPrefix(want.Text, "failed assertion in merge_segments (index.c:2), called from run") || wantLocation == "" {
		t.Fatalf("with 10 libraries: %q at location %q", want.Text, wantLocation)
	}
	for name, args := range map[string][]string{
		"1,990 libraries":                      {"1990", "995", dir, "0"},
		"2,100 libraries, crash in newest one": {"2100", "2100", dir, "0"},
		"20,000 files":                         {"10", "10", dir, "20000"},
		"20,000 files that the core omits":     {"1100", "1100", longDirectory(t), "20000"},
	} {
		got, location := h.summarize(append([]string{program, library}, args...)...)
		if !slices.Equal(got.Trace, want.Trace) || location != wantLocation || got.Problems != nil {
			t.Errorf("%s: got %q at location %q with problems %q,\nwant %q at %q", name, got.Trace, location, got.Problems, want.Trace, wantLocation)
		}
		for _, f := range got.Frames {
			described := func(m v1alpha1.CrashModule) bool { return m.Path == f.Module && m.BuildID != "" }
			if !f.Inlined && !slices.ContainsFunc(got.Modules, described) {
				t.Errorf("%s: the summary lacks the build ID of %s, which is needed to add symbols", name, f.Module)
				break
			}
		}
	}
	got, location := h.summarize(program, library, "2100", "1050", dir, "0")
	if len(got.Problems) != 1 || !strings.Contains(got.Problems[0], "index-crashing.so") || location != "" {
		t.Errorf("beyond the limit: problems %q must name the library, and location %q must be empty", got.Problems, location)
	}
}

func TestJavaHasMethodsWithManyMappedFiles(t *testing.T) {
	classes := t.TempDir()
	stacktest.Run(t, "javac", "-d", classes, "testdata/Mapped.java")
	java := []string{
		"java", "-XX:+CrashOnOutOfMemoryError", "-XX:ErrorFile=/dev/null", "-Xmx32m", "-XX:+UseSerialGC", "-Xint",
		"-XX:CompressedClassSpaceSize=16m", "-cp", classes, "Mapped",
	}
	h := newHost(t)
	h.installCorestack()
	dir := longDirectory(t)
	want, _ := h.summarize(append(java, dir, "1")...)
	got, _ := h.summarize(append(java, dir, "20000")...)
	if !strings.HasPrefix(want.Text, "Java heap is full in Mapped.main") || !slices.Equal(got.Trace, want.Trace) || got.Problems != nil {
		t.Errorf("got %q with problems %q,\nwant %q", got.Trace, got.Problems, want.Trace)
	}
}

// Without its debug information, a function must not get the line of one that it has inlined.
func TestStackUsesSeparateDebugFiles(t *testing.T) {
	program := stacktest.Compile(t, "shop.c", `struct order { int *price; };
static inline int net_price(struct order *o) { return *o->price; }
static inline int with_tax(struct order *o) { return net_price(o) * 119 / 100; }
__attribute__((noipa)) int checkout(struct order *o) { return with_tax(o) + 1; }
int main(void) { struct order o = {0}; return checkout(&o) + 1; }`, "-g", "-O2", "-gsplit-dwarf")
	stacktest.Run(t, "sh", "-ec", `objcopy --only-keep-debug $0 $0.debug; objcopy --strip-all --add-gnu-debuglink=$0.debug $0
		chmod a+r $0*; chmod a+x ${0%/*} ${0%/*/*}`, program)
	var root, dir unix.Stat_t
	must(t, errors.Join(unix.Stat("/", &root), unix.Stat(program, &dir)))
	if root.Dev != dir.Dev {
		required.Missing(t, "TMPDIR is not in the root file system")
	}
	h := newHost(t)
	h.installCorestack()
	for _, want := range []string{"in with_tax (shop.c:3), called from checkout (shop.c:4)", "in checkout, called from main"} {
		if s, _ := h.summarize(program); !strings.Contains(s.Text, want) {
			t.Errorf("got %q, want %q", s.Text, want)
		}
		stacktest.Run(t, "sh", "-c", "rm -f $0*.dwo", program)
	}
}
