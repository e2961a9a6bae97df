// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// A function that was called through a pointer, and ended with a jump, is unknown.
func TestNoLocationIfCallerOfLibraryIsUnknown(t *testing.T) {
	program := stacktest.Compile(t, "handlers.c", `
#include <stdlib.h>
static char *volatile item;
static void drop_cart(char *p) { free(p); }
static void drop_mail(char *p) { item = p; free(p); }
static void (*volatile handlers[])(char *) = {drop_cart, drop_mail};
int main(int argc, char **argv) { handlers[argc - 1](argv[0] + 1); return argc; }`, "-O2", "-w")
	if location := signature.Location(trace(t, kerneltest.Core(t, nil, program))); location != "" {
		t.Errorf("location %q", location)
	}
}

// Different bugs often crash in the same instruction, for example in strlen or while they report an
// error. Dumps of a location that crashed often enough are removed, so they must never share one.
func TestBugsInTheSameInstructionAreDistinguished(t *testing.T) {
	const program = "PROGRAM"
	for name, c := range map[string]struct{ compile, run []string }{
		"C":                  {[]string{"gcc", "-O2", "-g", "testdata/bugs.c"}, []string{program}},
		"C, static":          {[]string{"gcc", "-O2", "-static", "testdata/bugs.c"}, []string{program}},
		"C with musl":        {[]string{"musl-gcc", "-O2", "-g", "testdata/bugs.c"}, []string{program}},
		"C++":                {[]string{"g++", "-O2", "-g", "testdata/bugs.cc"}, []string{program}},
		"C++, static":        {[]string{"g++", "-O2", "-static", "testdata/bugs.cc"}, []string{program}},
		"Rust":               {[]string{"rustc", "-O", "-g", "-C", "panic=abort", "testdata/bugs.rs"}, []string{program}},
		"Rust without lines": {[]string{"rustc", "-O", "-C", "panic=abort", "testdata/bugs.rs"}, []string{program}},
		"Go":                 {[]string{"go", "build", "-ldflags=-s -w", "testdata/bugs.go"}, []string{program}},
		"Python":             {nil, []string{"/usr/bin/python3", "-S", "testdata/bugs.py"}},
		"Node.js":            {nil, []string{"node", "--max-old-space-size=20", "testdata/bugs.js"}},
	} {
		t.Run(name, func(t *testing.T) {
			exe := filepath.Join(t.TempDir(), "program")
			if n := len(c.compile); n > 0 {
				required.Programs(t, c.compile[0])
				args := append(append([]string{}, c.compile[1:n-1]...), "-o", exe, c.compile[n-1])
				stacktest.Run(t, c.compile[0], args...)
				c.run[0] = exe
			} else {
				required.Programs(t, c.run[0])
				script := &c.run[len(c.run)-1]
				*script, _ = filepath.Abs(*script)
			}
			bugs := []string{"load_name", "send_mail", "load_name"}
			if c.compile != nil && c.compile[len(c.compile)-1] == "testdata/bugs.c" {
				bugs = append(bugs, "copy_cart", "drop_cart", "drop_mail", "check_cart", "check_mail")
			}
			locations := map[string]string{}
			groups := map[string]string{}
			hold := kerneltest.HoldCrashes(t)
			for _, bug := range bugs {
				r := traceHeld(t, hold([]string{"GOTRACEBACK=crash"}, append(c.run, bug)...))
				if got := crash.FormatCause(r, 2); !strings.Contains(got, bug) {
					t.Errorf("blames %q for %s", got, bug)
				}
				location := signature.Location(r)
				if other := locations[location]; location == "" || other != "" && other != bug {
					t.Errorf("%s has the location %q, like %q", bug, location, other)
				}
				locations[location] = bug
				group := crash.GroupSignature(&v1alpha1.PodCrash{Status: v1alpha1.PodCrashStatus{Summary: crash.Summary(r.Crash, r)}})
				if other := groups[group]; other != "" && other != bug {
					t.Errorf("%s and %s are one group", bug, other)
				}
				groups[group] = bug
			}
			if len(groups) != len(bugs)-1 {
				t.Errorf("the same bug has different groups: %v", groups)
			}
			if len(locations) != len(bugs)-1 && name != "Node.js" { // which does not use all memory at the same place each time
				t.Errorf("the same bug has different locations: %v", locations)
			}
		})
	}
}
