// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package waits_test

import (
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/required"
)

// snapshot returns the summary of a running program, after it has written to its standard output.
func snapshot(t *testing.T, program string, args ...string) *v1alpha1.CrashSummary {
	t.Helper()
	required.Programs(t, "gcore")
	cmd := exec.CommandContext(t.Context(), program, args...)
	_, inErr := cmd.StdinPipe() // so that reads block
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr, cmd.Start()); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() }) // the end of the context kills it
	if _, err := out.Read(make([]byte, 1)); err != nil {
		t.Fatalf("%s did not become ready: %v", program, err)
	}
	core := filepath.Join(t.TempDir(), "core")
	pid := strconv.Itoa(cmd.Process.Pid)
	if output, err := exec.CommandContext(t.Context(), "gcore", "-o", core, pid).CombinedOutput(); err != nil {
		required.Missing(t, fmt.Sprintf("gcore cannot read processes here: %v\n%s", err, output))
	}
	r, err := tracer.Trace(stacktest.Files(t, core+"."+pid))
	if err != nil {
		t.Fatal(err)
	}
	t.Log(text.Report(r))
	return crash.Summary(r.Crash, r)
}

func TestSnapshotsShowHangs(t *testing.T) {
	channels := filepath.Join(t.TempDir(), "channels")
	spin := filepath.Join(t.TempDir(), "spin")
	stacktest.Run(t, "go", "build", "-o", channels, "./testdata/channels")
	stacktest.Run(t, "gcc", "-O1", "-g", "-pthread", "testdata/spin.c", "-o", spin)
	for _, c := range []struct {
		program, argument string
		// want contains the text in lists, the sentence, and the first stack with its mark.
		want []string
	}{
		{channels, "send", []string{
			"Blocked in main.publish (main.go:N)",
			"2 goroutines wait in main.publish (main.go:N) and in main.acknowledge (main.go:N) to send to a channel",
			"main.publish (main.go:N) [blocked]",
		}},
		{channels, "receive", []string{
			"Waiting in main.ask (main.go:N)",
			"52 goroutines wait in main.ask (main.go:N) and in main.idle (main.go:N) to receive from a channel, as idle goroutines also do",
			"main.ask (main.go:N)",
		}},
		{spin, "loop", []string{"Running in find_slot (spin.c:N)", "2 threads run in find_slot (spin.c:N)", "find_slot (spin.c:N) [busy]"}},
	} {
		t.Run(c.argument, func(t *testing.T) {
			s := snapshot(t, c.program, c.argument)
			first := crash.CausedIn(crash.Cause(s.Stacks[0].Frames, true)) + text.Role(s.Stacks[0].HangRole)
			for i, got := range []string{text.CrashedIn(crash.WithoutStacks("", s)), s.Hang, first} {
				if got = numbers.ReplaceAllString(got, "${1}N"); got != c.want[i] {
					t.Errorf("%q, must be %q", got, c.want[i])
				}
			}
		})
	}
}

func TestSnapshotSaysThatTasksAreNotShown(t *testing.T) {
	const want = "asyncio tasks that wait are not shown, and one of them can hang"
	if s := snapshot(t, "/usr/bin/python3", "testdata/tasks.py"); !slices.Contains(s.Problems, want) {
		t.Errorf("the problems are %q, must contain %q", s.Problems, want)
	}
}
