// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/signature"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
)

// javaFault runs testdata/Faults.java. It returns its report, and the hs_err file of HotSpot.
func javaFault(t *testing.T, jdk, classes, how string) (r *stacktrace.Report, hsErr string) {
	t.Helper()
	log := filepath.Join(t.TempDir(), "hs_err")
	core := kerneltest.Core(t, []string{"MALLOC_ARENA_MAX=1"}, slices.Concat([]string{jdk + "/java"}, stacktest.SmallJava, []string{
		"-Xbatch", "-XX:CompileCommand=dontinline,Faults::handle", "-XX:CompileCommand=dontinline,Faults::log",
		"-XX:ErrorFile=" + log, "-cp", classes, "Faults", how,
	})...)
	b, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	return trace(t, core), string(b)
}

// ownMethods returns the methods of class Faults in the crashing thread, with their lines,
// and the mark for missing ones.
func ownMethods(r *stacktrace.Report) string {
	var all []string
	for _, f := range r.Stacks[0].Frames {
		if name, ok := strings.CutPrefix(f.Function, "Faults."); ok {
			all = append(all, fmt.Sprintf("%s:%d", name, f.Line))
		} else if strings.HasPrefix(f.Function, "<unknown") {
			all = append(all, "unknown")
		}
	}
	return strings.Join(all, " ")
}

func TestJavaStackHasOnlyCertainMethods(t *testing.T) {
	jdks := stacktest.JDKs(t)
	classes := t.TempDir()
	stacktest.Run(t, "javac", "--release", "17", "-d", classes, "testdata/Faults.java")
	for _, c := range []struct {
		how string
		// hsErr matches the frame in the hs_err file which shows that the case has occurred.
		hsErr, methods, problem string
	}{
		{"inlined", `Problematic frame:\n# J \d+ c2 Faults\.handle\(J\)V`, "handle:0 main:80", "inlined"},
		{"invalidated", `\nJ \d+ c2 Faults\.handle\(Z\)V`, "crash:65 log:51 pay:56 handle:60 main:86", ""},
		{"virtual", `Faults\.serve.*\nJ .*Continuation\.enterSpecial`, "crash:65 serve:71 unknown", "virtual thread"},
	} {
		for version, jdk := range jdks {
			if c.how == "virtual" && version == "17" {
				continue
			}
			t.Run(c.how+version, func(t *testing.T) {
				r, hsErr := javaFault(t, jdk, classes, c.how)
				if !regexp.MustCompile(c.hsErr).MatchString(hsErr) {
					t.Errorf("the hs_err file must match %s:\n%.5000s", c.hsErr, hsErr)
				}
				if got := ownMethods(r); got != c.methods {
					t.Errorf("got the methods %q, want %q", got, c.methods)
				}
				problems := strings.Join(crash.Summary(r.Crash, r).Problems, "\n")
				if !strings.Contains(problems, c.problem) || c.problem == "" && problems != "" {
					t.Errorf("got the problems %q, want %q", problems, c.problem)
				}
				if location := signature.Location(r); (location == "") != (c.problem != "") {
					t.Errorf("location %q: only a complete stack can show that a crash is a repeat", location)
				}
			})
		}
	}
}
