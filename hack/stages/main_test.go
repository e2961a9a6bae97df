// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"golang.org/x/tools/txtar"

	"example.io/coredump/test/required"
)

// summarize runs a shell script as a stage among the files of testdata/module.txtar, and returns
// the report. The stage must fail if and only if fails is true.
func summarize(t *testing.T, script string, fails bool) string {
	t.Helper()
	archive, err := txtar.ParseFile("testdata/module.txtar")
	required.NoError(t, err)
	files, err := txtar.FS(archive)
	required.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), "sh", "-c", script)
	cmd.Dir = t.TempDir()
	required.NoError(t, os.CopyFS(cmd.Dir, files))

	var want error
	if fails {
		want = errFailed
	}
	dir := t.TempDir()
	if err := run(io.Discard, dir, "example", cmd); !errors.Is(err, want) {
		t.Errorf("run returns %v, want %v", err, want)
	}
	var out strings.Builder
	if err := report(&out, dir); !errors.Is(err, want) {
		t.Errorf("report returns %v, want %v", err, want)
	}
	return out.String()
}

func TestReportExplainsEachKindOfFailure(t *testing.T) {
	const goTest = "go test ${COREDUMP_STAGE:+-json} -vet=off -count=1 "
	for name, c := range map[string]struct{ script, want string }{
		"subtest": {goTest + "./fails",
			`fails TestTotal/empty\n +\S+: the total is 1, want 0\n\n1 passed, 1 failed, 1 skipped\n$`},
		"panic":           {goTest + "./panics", `panics TestPanic\npanic: no price`},
		"other goroutine": {goTest + "./background", `background TestPanic did not end\npanic: no stock`},
		"timeout after a long log": {goTest + "-timeout=2s ./hangs",
			`hangs TestHang did not end\n(?s:.*)lines omitted\]\npanic: test timed out.*\n\trunning tests:\n\t\tTestHang`},
		"build":    {goTest + "./broken", `broken .*does not compile\n(?s:.*)undefined: price`},
		"TestMain": {goTest + "./setup", `setup\nthe cluster did not start\n`},
		"script":   {"seq 1000; echo a crash is lost >&2; exit 3", `exit status 3\n1\n(?s:.*)\n1000\na crash is lost\n`},
		"kill":     {"printf unfinished; kill -KILL $$", `signal: killed\nunfinished\n`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			out := summarize(t, c.script, true)
			want := `\nexample .* FAILED\n(?s:.*)\n=== Failed in example: (example.com/)?` + c.want
			if !regexp.MustCompile(want).MatchString(out) || strings.Count(out, "=== Failed") != 1 {
				t.Errorf("the report must have one failure, and match %q:\n%s", want, out)
			}
			if lines := strings.Count(out, "\n"); lines > 2*maxLines {
				t.Errorf("the report has %d lines, want at most %d", lines, 2*maxLines)
			}
		})
	}
}

func TestReportListsTheSlowestTestsWithoutCountingTimeTwice(t *testing.T) {
	var events strings.Builder
	add := func(action, test string, seconds int) {
		fmt.Fprintf(&events, `{"Action": %q, "Package": "shop", "Test": %q, "Elapsed": %d}`+"\n", action, test, seconds)
	}
	for i := range 30 {
		add("pass", fmt.Sprint("Test", i), i)
	}
	add("pass", "Test29/part", 28)
	add("pause", "Test0/parallel", 0)
	add("pass", "Test0/parallel", 40)

	want := "=== Slowest tests\n    40 s  shop Test0/parallel\n"
	for i := 29; i > 10; i-- {
		want += fmt.Sprintf("    %d s  shop Test%d\n", i, i)
	}
	want += "\n32 passed, 0 failed, 0 skipped\n"
	if out := summarize(t, "printf '"+events.String()+"'", false); !strings.HasSuffix(out, want) {
		t.Errorf("the report is\n%s\nwant the end\n%s", out, want)
	}
}

func TestStageListsTheTestsThatDidNotRunCompletely(t *testing.T) {
	const events = `{"Action": "pass", "Package": "shop", "Test": "TestWhole"}
{"Action": "skip", "Package": "shop", "Test": "TestSkipped"}
{"Action": "skip", "Package": "shop", "Test": "TestParent/skipped"}
{"Action": "pass", "Package": "shop", "Test": "TestParent"}
{"Action": "output", "Package": "shop", "Test": "TestPartial", "Output": "NOT TESTED: other versions"}
{"Action": "pass", "Package": "shop", "Test": "TestPartial"}`
	dir := t.TempDir()
	required.NoError(t, run(io.Discard, dir, "quick", exec.CommandContext(t.Context(), "echo", events)))
	got, err := os.ReadFile(dir + "/quick.untested")
	if want := "shop TestSkipped\nshop TestParent\nshop TestPartial\n"; string(got) != want {
		t.Errorf("the untested tests are %q (%v), want %q", got, err, want)
	}
}

func TestReportMarksAStageThatCannotRun(t *testing.T) {
	out := summarize(t, "echo '=== SKIPPED, NOT PASSED: not root ==='", false)
	if want := `\nexample .*  SKIPPED, NOT PASSED\n`; !regexp.MustCompile(want).MatchString(out) {
		t.Errorf("the report must match %q:\n%s", want, out)
	}
}

func TestReportWithoutStagesIsAnError(t *testing.T) {
	if err := report(io.Discard, t.TempDir()); err == nil {
		t.Error("report succeeds for an empty directory, want an error")
	}
}
