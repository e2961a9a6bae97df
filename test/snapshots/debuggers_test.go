// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build !vm

package snapshots

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"testing"

	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
	"example.io/coredump/test/transcript"
)

func TestGDBShowsThreadsWithTheirIDs(t *testing.T) {
	program := compile(t, "marked.c", "-g")
	core, id := snapshotOfMarked(t, program)
	out := stacktest.Run(t, "gdb", "-nx", "-batch", "-ex", "thread apply all bt", program, core)
	expect(t, out, `LWP `+id+`\)+:\n(.+\n)*#.* marked \(`)
}

func TestDelveShowsThreadsWithTheirIDs(t *testing.T) {
	program := build(t, "testdata/marked.go")
	core, id := snapshotOfMarked(t, program)
	script := filepath.Join(t.TempDir(), "script")
	must(t, os.WriteFile(script, []byte("thread "+id+"\nstack\nexit\n"), 0o600))
	t.Setenv("TERM", "dumb") // without colors
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	out := stacktest.Run(t, "dlv", "core", "--allow-non-terminal-interactive", "--init="+script, program, core)
	expect(t, out, `(?s)to `+id+`\n.* in main\.marked\n`)
}

func TestJHSDBShowsThreadsWithTheirIDs(t *testing.T) {
	classes := t.TempDir()
	stacktest.Run(t, "javac", "-d", classes, "testdata/Marked.java")
	java, err := exec.LookPath("java")
	must(t, err)
	options := append([]string{java, "-XX:-UsePerfData", "-cp", classes}, stacktest.SmallJava...)
	core, id := snapshotOfMarked(t, append(options, "Marked")...)
	required.Programs(t, "jhsdb")
	t.Setenv("JAVA_HOME", filepath.Dir(filepath.Dir(java)))
	t.Setenv("CORE", core)
	expect(t, stacktest.Run(t, "sh", "-c", transcript.Owned(t)[0].Line), `"marked thread".*\n(.+\n)*.*Marked\.marked\(`)
	jstack := []string{"jstack", "--exe", java, "--core", core}
	// --mixed names a thread only if its ID in the core is the one that Java has stored.
	expect(t, stacktest.Run(t, "jhsdb", append(jstack, "--mixed")...), `- `+id+` -+\n"marked thread"`)
}

// snapshotOfMarked starts a program and takes a snapshot. It returns the core, and the ID that the
// "marked thread" has in its PID namespace.
func snapshotOfMarked(t *testing.T, command ...string) (core, id string) {
	t.Helper()
	p := start(t, command...)
	p.line(t)
	core, _ = p.snapshot(t, snapshottest.Options{})
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/status", p.cmd.Process.Pid))
	marked := regexp.MustCompile(`(?s)^Name:\tmarked thread\n.*\nNSpid:[\t\d]*\t(\d+)\n`)
	for _, file := range threads {
		status, _ := os.ReadFile(file) // other threads can end
		if found := marked.FindSubmatch(status); found != nil {
			return core, string(found[1])
		}
	}
	t.Fatal(`the program has no "marked thread"`)
	return "", ""
}

// expect checks the output of a debugger with a regular expression.
func expect(t *testing.T, out, pattern string) {
	t.Helper()
	if !regexp.MustCompile(pattern).MatchString(out) {
		t.Errorf("the output of the debugger does not match %s:\n%s", pattern, out)
	}
}
