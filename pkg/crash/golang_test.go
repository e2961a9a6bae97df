// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// crashGo crashes a build of testdata/golang, and returns its stack traces and its log.
func crashGo(t *testing.T, program, bug string) (r *stacktrace.Report, log string) {
	t.Helper()
	core := kerneltest.Core(t, []string{"GOTRACEBACK=crash"}, program, bug)
	defer os.Remove(core)
	r, err := tracer.Trace(stacktest.Files(t, core))
	required.NoError(t, err)
	return r, kerneltest.Output(t, core)
}

// finished returns the record that a node stores for a core and a log.
func finished(r *stacktrace.Report, log string) *v1alpha1.PodCrash {
	c := recordOf(r)
	crash.Finish(c, r.Crash, r, traceOf(log))
	return c
}

func TestGenericMethodsAndCallersOfUUIDHaveTheirOwnGroups(t *testing.T) {
	program := stacktest.BuildGo(t, "testdata/golang", "-ldflags=-s -w")
	cores := map[string]*stacktrace.Report{}
	for bug, function := range map[string]string{
		"map": "main.(*List[...]).Map[...]", "fold": "main.(*List[...]).Fold[...]",
		"tenant": "main.loadTenant", "order": "main.loadOrder",
	} {
		r, log := crashGo(t, program, bug)
		cores[function] = r
		if got := crash.SummaryCause(exit(2, "Error", log).Status.Summary)[0].Function; got != function {
			t.Errorf("the log blames %q, want %s:\n%s", got, function, log)
		}
	}
	checkApart(t, cores)
}

func TestCoreNamesWriteToNilMapWithAnyKey(t *testing.T) {
	const nilMap = "Go panic: write to a nil map"
	program := stacktest.BuildGo(t, "testdata/golang")
	for key, want := range map[string]string{
		"int": nilMap, "int32": nilMap, "pointer": nilMap, "string": nilMap, "float": nilMap,
		"any": "Go panic", "Stringer": "Go panic", // these maps exist, but a slice has no hash
	} {
		r, _ := crashGo(t, program, key)
		if c := recordOf(r); crash.Reason(c) != want {
			t.Errorf("with the key %s, the reason is %q, want %q:\n%s", key, crash.Reason(c), want, strings.Join(c.Status.Summary.Trace, "\n"))
		}
	}
}

func TestLogExplainsOnlyStrippedCoreOfUnsupportedGo(t *testing.T) {
	const note = "Functions can be missing, because version 1.99 of Go is not supported."
	stripped := stacktest.BuildGo(t, "testdata/golang", "-ldflags=-s -w")
	future := stacktest.AsFutureGo(t, stripped)
	withSymbols := stacktest.AsFutureGo(t, stacktest.BuildGo(t, "testdata/golang"))
	_, log := crashGo(t, stripped, "order")
	for name, test := range map[string]struct{ program, log, place, note string }{
		"stripped":         {future, log, "main.loadOrder (main.go:28)", note},
		"other language":   {future, keyError, "program+0x", note},
		"with symbols":     {withSymbols, log, "main.loadTenant (main.go:25)", note},
		"supported and -s": {stripped, log, "main.loadTenant (main.go:25)", ""},
	} {
		r, _ := crashGo(t, test.program, "tenant") // the log is that of another crash
		s := finished(r, test.log).Status.Summary
		if place, note := text.CrashedIn(s), crash.FormatUnsupported(s); !strings.HasPrefix(place, test.place) || note != test.note {
			t.Errorf("%s: the crash is in %q with the note %q, want %q and %q", name, place, note, test.place, test.note)
		}
	}
}

func TestLogDoesNotReplaceASignalOfUnsupportedGo(t *testing.T) {
	program := stacktest.AsFutureGo(t, stacktest.BuildGo(t, "testdata/golang", "-ldflags=-s -w"))
	_, ofChild := crashGo(t, program, "order")
	for _, bug := range []string{"silent", "kill"} {
		r, log := crashGo(t, program, bug)
		got, want := finished(r, ofChild+log).Status.Summary, finished(r, "").Status.Summary
		if got.Text != want.Text || !slices.Equal(got.Trace, want.Trace) {
			t.Errorf("%s: the crash is %q with the stack %q, want %q and %q", bug, got.Text, got.Trace, want.Text, want.Trace)
		}
	}
}
