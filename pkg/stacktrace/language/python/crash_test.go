// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package python

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language/languagetest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// interpreters returns the paths of the installed versions of Python by their names, such as 3.11
// or 3.14t, which is free-threaded.
func interpreters(t *testing.T) map[string]string {
	t.Helper()
	programs := append(stacktest.Runtimes(t, "python3"), "python3", "/usr/bin/python3")
	for minor := 8; minor <= 15; minor++ {
		programs = append(programs, fmt.Sprintf("python3.%d", minor))
	}
	required.NotQuick(t, "needs Python")
	found := map[string]string{}
	for _, program := range programs {
		// The program can be a script that starts the interpreter.
		const self = `import sys; print("%d.%d" % sys.version_info[:2] + sys.abiflags, sys.executable)`
		out, err := exec.Command(program, "-c", self).Output()
		if version, path, ok := strings.Cut(strings.TrimSpace(string(out)), " "); err == nil && ok {
			found[version] = path
		}
	}
	if len(found) == 0 {
		required.Missing(t, "python3 is not installed: hack/install-deps.sh")
	}
	return found
}

// TestStacksAreThoseOfFaulthandler runs testdata/crash.py with all installed versions of Python.
func TestStacksAreThoseOfFaulthandler(t *testing.T) {
	source, err := os.ReadFile("testdata/crash.py")
	if err != nil {
		t.Fatal(err)
	}
	run := fmt.Sprintf(`exec(compile(%q, "crash.py", "exec"))`, source)
	for version, python := range interpreters(t) {
		t.Run(version, func(t *testing.T) {
			core := kerneltest.Core(t, []string{"PYTHONFAULTHANDLER=1"}, python, "-c", run)
			output := kerneltest.Output(t, core)
			p := stacktest.Open(t, core)
			stacks := map[int64][]stacktrace.Frame{}
			for _, s := range languagetest.Stacks(t, Language, p) {
				if len(s.Frames) > 0 {
					// The kernel has written the core after the signal handler of faulthandler.
					stacks[s.IDs[0]] = slices.DeleteFunc(s.Frames, func(f stacktrace.Frame) bool { return f.Function == stacktrace.SignalFrame })
				}
			}
			want := faulthandler(t, p, output)
			printed := 3
			if version == "3.14t" {
				printed = 1 // It only prints the crashing thread.
			}
			if len(stacks) != 3 || len(want) != printed {
				t.Fatalf("got %d threads, faulthandler %d, want 3 and %d\n%s", len(stacks), len(want), printed, output)
			}
			for tid, want := range want {
				if len(want) > maxFrames {
					want = slices.Delete(want, innermost, innermost+len(want)-maxFrames)
				}
				if got := locations(stacks[tid]); !slices.Equal(got, want) {
					t.Errorf("thread %d: got\n%s\nwant\n%s", tid, strings.Join(got, "\n"), strings.Join(want, "\n"))
				}
			}
			languagetest.Record(t, version, Language, p)
		})
	}
}

var (
	faultThread = regexp.MustCompile(`^(?:Thread|Current thread) 0x([0-9a-f]+)`)
	faultFrame  = regexp.MustCompile(`^  File "(.*)", line (\d+) in (.*)$`)
	faultEscape = regexp.MustCompile(`\\(x..|u....|U........)`)
)

// faulthandler returns the stacks in the output of faulthandler, in the format of locations.
func faulthandler(t *testing.T, p *stacktrace.Process, output string) map[int64][]string {
	t.Helper()
	all := map[int64][]string{}
	tid := p.Threads[0].TID
	for line := range strings.Lines(output) {
		line = strings.TrimSuffix(line, "\n")
		if m := faultThread.FindStringSubmatch(line); m != nil {
			pthread, _ := strconv.ParseUint(m[1], 16, 64)
			found := p.Pthread(pthread)
			if found == nil {
				t.Fatalf("%s: the core does not contain the thread", line)
			}
			tid = found.TID
		} else if m := faultFrame.FindStringSubmatch(line); m != nil {
			name := faultEscape.ReplaceAllStringFunc(m[3], func(escape string) string {
				char, _ := strconv.ParseUint(escape[2:], 16, 32)
				return string(rune(char))
			})
			all[tid] = append(all[tid], fmt.Sprintf("%s:%s %s", m[1], m[2], name))
		}
	}
	return all
}

// locations formats frames. Names are not qualified, like those of faulthandler.
func locations(frames []stacktrace.Frame) []string {
	var all []string
	for _, f := range frames {
		all = append(all, fmt.Sprintf("%s:%d %s", f.File, f.Line, f.Function[strings.LastIndex(f.Function, ".")+1:]))
	}
	return all
}
