// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package golang

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/language/languagetest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// TestStacksAreThoseOfGo compares the goroutines with those that Go prints.
func TestStacksAreThoseOfGo(t *testing.T) {
	for _, test := range []struct {
		name  string
		flags []string
		how   []string // see testdata/crash
	}{
		{"complete", nil, []string{"panic", "overflow"}},
		{"stripped", []string{"-ldflags=-s -w"}, []string{"throw"}},
		{"stripped PIE", []string{"-buildmode=pie", "-ldflags=-s -w"}, []string{"fault"}},
	} {
		program := stacktest.BuildGo(t, "testdata/crash", test.flags...)
		for _, how := range test.how {
			t.Run(test.name+" "+how, func(t *testing.T) {
				// The environment would be part of the recordings.
				core := kerneltest.Core(t, nil, "/usr/bin/env", "-i", "GOTRACEBACK=crash", program, how)
				p := stacktest.Open(t, core)
				compare(t, p, kerneltest.Output(t, core))
				if how == "throw" {
					languagetest.Record(t, fmt.Sprintf("1.%d", minorVersion(p.Modules[0].File.Section(".go.buildinfo"))), Language, p)
				}
			})
		}
	}
}

func compare(t *testing.T, p *stacktrace.Process, output string) {
	t.Helper()
	want := printed(output)
	if len(want) < 10 {
		t.Errorf("Go has printed %d goroutines", len(want))
	}
	if minorVersion(p.Modules[0].File.Section(".go.buildinfo")) >= 27 {
		for _, text := range []string{"main.(*list[...]).each[...](", `] {order: "[17]"}:`} {
			if !strings.Contains(output, text) {
				t.Errorf("Go has not printed %q, want a generic method and labels:\n%s", text, output)
			}
		}
	}
	all := languagetest.Stacks(t, Language, p)
	for name, want := range want {
		if !slices.ContainsFunc(all, func(s stacktrace.Stack) bool { return equal(s, name, want) }) {
			t.Errorf("no thread or goroutine has the stack of %s:\n%s", name, strings.Join(want, "\n"))
		}
	}
	if t.Failed() {
		for _, s := range all {
			t.Logf("%d %s\n%s", s.IDs[0], s.State, strings.Join(languagetest.Format(s.Frames), "\n"))
		}
	}
}

// equal reports whether a stack is that of a goroutine that Go has printed. Threads have no name.
func equal(s stacktrace.Stack, name string, want []string) bool {
	got := languagetest.Format(s.Frames)
	if s.State != "" && fmt.Sprintf("%d %s", s.IDs[0], s.State) != name {
		return false
	}
	if last := len(want) - 1; want[last] == elided && len(got) > last { // compare the innermost functions
		start := max(slices.Index(got, want[0]), 0)
		got = got[start:min(start+last, len(got))]
		want = want[:last]
	} else if len(got) > len(want) { // Go omits the functions that handle the crash.
		got = got[len(got)-len(want):]
	}
	if (s.State != "" || strings.HasSuffix(name, " syscall")) && len(got) > 0 {
		// Go prints the line of the call that parked the goroutine, or that before the system call.
		got = got[1:]
		want = want[1:]
	}
	return slices.Equal(got, want)
}

var (
	printedGoroutine = regexp.MustCompile(`^goroutine (\d+) [^[]*\[([^],]+)[^]]*\]( \{.*\})?:$`)
	printedFunction  = regexp.MustCompile(`^(\S.*)\([^(]*\)$`)
	printedLine      = regexp.MustCompile(`^\t(\S+:\d+)`)
	printedElided    = regexp.MustCompile(`^\.\.\.(\d+) frames elided\.\.\.$`)
)

const elided = "..."

// printed returns the goroutines in the output of Go by their IDs and states.
func printed(output string) map[string][]string {
	stacks := map[string][]string{}
	name := ""
	function := ""
	for line := range strings.Lines(output) {
		line = strings.TrimSuffix(line, "\n")
		if m := printedGoroutine.FindStringSubmatch(line); m != nil {
			name = m[1] + " " + m[2]
		} else if line == "" {
			name = ""
		} else if n := len(stacks[name]); name == "" || n > 0 && stacks[name][n-1] == elided {
			continue
		} else if m := printedFunction.FindStringSubmatch(line); m != nil {
			function = m[1]
			if function == "panic" {
				function = "runtime.gopanic"
			}
		} else if m := printedLine.FindStringSubmatch(line); m != nil && function != "" {
			if function == "runtime.sigpanic" { // contains the previous function, runtime.panicmem
				stacks[name][n-1] = stacktrace.SignalFrame + " :0"
			} else {
				stacks[name] = append(stacks[name], function+" "+m[1])
			}
			function = "" // The next line can be that of the go statement.
		} else if printedElided.MatchString(line) {
			stacks[name] = append(stacks[name], elided)
		}
	}
	return stacks
}

func TestCallsThroughC(t *testing.T) {
	required.Programs(t, "gcc")
	t.Setenv("CGO_ENABLED", "1")
	program := stacktest.BuildGo(t, "testdata/cgo", "-buildmode=pie", "-ldflags=-s -w -linkmode=external")
	core := kerneltest.Core(t, []string{"GOTRACEBACK=crash"}, program)
	for _, s := range languagetest.Stacks(t, Language, stacktest.Open(t, core)) {
		var functions []string
		for _, f := range s.Frames {
			if strings.HasPrefix(f.Function, "main.") {
				functions = append(functions, f.Function)
			}
		}
		if slices.Equal(functions, []string{"main._Cfunc_inner", "main.callback", "main._Cfunc_outer", "main.main"}) {
			return
		}
		t.Logf("%d %s: %v", s.IDs[0], s.State, functions)
	}
	t.Error("no thread has called the functions in C and Go")
}
