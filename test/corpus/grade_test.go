// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corpus

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"example.io/coredump/test/required"
)

// result returns a crash of a cause, such as redis-pid1/panic. Its program decides its group.
func result(cause, group string, lines ...string) Result {
	r := Result{Lines: lines}
	scenario, cause, _ := strings.Cut(cause, "/")
	r.Crash.Labels = map[string]string{ScenarioLabel: scenario, CauseLabel: cause}
	r.Crash.Spec.Process.Executable = group
	return r
}

func graded(t *testing.T, results ...Result) Table {
	t.Helper()
	expected, err := Load()
	required.NoError(t, err)
	return expected.Grade(results)
}

func TestGradesFindEachFault(t *testing.T) {
	const cause = "python-numpy/name"
	good := result(cause, "a", "SIGSEGV in name (app.py:1)")
	for _, tc := range []struct {
		name, want string
		second     Result
	}{
		{"equal crash", "right right right", good},
		{"answer in the second line", "WRONG NONE right", result(cause, "a", "abort in python+0x10", good.Lines[0])},
		{"excluded error", "WRONG right right", result(cause, "a", "SIGSEGV sent by kill in name (app.py:1)")},
		{"other function", "right WRONG right", result(cause, "a", "SIGSEGV in main")},
		{"only a caller", "right CALLER right", result(cause, "a", "SIGSEGV in sum, called from name (app.py:1)")},
		{"only a dispatcher", "right CALLER right", result(cause, "a", "SIGSEGV in a.so+0x1, reached through name (app.py:1)")},
		{"no record", "MISSING MISSING MISSING", result(cause, "")},
		{"other group", "right right SPLIT", result(cause, "b", good.Lines...)},
		{"other cause in another scenario", "right right MERGED", result("python-exit/lookup", "a", "KeyError")},
		{"same cause in another scenario", "right right right", result("python-faulthandler/name", "a", good.Lines...)},
		{"other program", "right right right", result("perl/pointer", "a", "SIGSEGV")},
	} {
		r := graded(t, good, tc.second)[0]
		if got := r.Error + " " + r.Function + " " + r.Group; got != tc.want {
			t.Errorf("%s: error, function and group are %q, want %q", tc.name, got, tc.want)
		}
	}
}

func TestCauseWithoutAFunctionCountsSeparately(t *testing.T) {
	table := graded(t, result("erlang/halt", "a", "abort in halt_2"), result("gdb/recursion", "b", "stack overflow"), result("bat/memory", ""))
	for _, want := range []string{"in 1 of 3 scenarios", "In 1 more", "1 have no record"} {
		if !strings.Contains(table.String(), want) {
			t.Errorf("the table does not contain %q:\n%s", want, table)
		}
	}
}

// recorder collects the errors of a test.
type recorder struct {
	testing.TB
	errors string
}

func (r *recorder) Errorf(format string, args ...any) { r.errors += fmt.Sprintf(format+"\n", args...) }

func TestUpdateAcceptsNoWorseResult(t *testing.T) {
	t.Setenv("E2E_UPDATE", "1")
	path := filepath.Join(t.TempDir(), "table.txt")
	good := graded(t, result("erlang/halt", "a", "abort in halt_2"), result("gdb/recursion", "b", "stack overflow"))
	bad := graded(t, result("erlang/halt", "a", "abort in halt_2"), result("erlang/halt", "b", "SIGSEGV in main"))
	bad.Check(t, path)
	good.Check(t, path)
	good[:1].Check(t, path)
	r := &recorder{TB: t}
	bad.Check(r, path)
	for _, want := range []string{"error of erlang/halt is WRONG", "function of erlang/halt is WRONG: SIGSEGV in main", "group of erlang/halt is SPLIT"} {
		if !strings.Contains(r.errors, want) {
			t.Errorf("the errors of Check lack %q:\n%s", want, r.errors)
		}
	}
	if got, err := os.ReadFile(path); err != nil || string(got) != good.String() {
		t.Errorf("the file contains\n%s(%v), want the better table:\n%s", got, err, good)
	}
}
