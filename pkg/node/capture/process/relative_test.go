// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"fmt"
	"os"
	"os/exec"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

// describeScript runs a script with a soft limit above 0 for cores. It describes the process that
// prints its ID, repeats a line of its input, and then waits for more.
func describeScript(t *testing.T, script string) *spool.Meta {
	t.Helper()
	var limit unix.Rlimit
	if must(t, unix.Getrlimit(unix.RLIMIT_CORE, &limit)); limit.Max < 1<<20 {
		required.Missing(t, "the hard limit for cores is too low")
	}
	// find is the parent of the script, and has another executable.
	cmd := exec.Command("sh", "-c", `ulimit -S -c 8; exec find / -maxdepth 0 -exec sh -c "$0" ';'`, script)
	input, err := cmd.StdinPipe()
	must(t, err)
	output, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	defer func() { input.Close(); _ = cmd.Wait() }()
	var pid int
	_, err = fmt.Fscanln(output, &pid)
	must(t, err)
	_, err = fmt.Fprintln(input, "started")
	must(t, err)
	_, err = fmt.Fscanln(output, new(string))
	must(t, err)
	p, err := OpenRunning(pid)
	must(t, err)
	defer p.Close()
	m, err := p.DescribeRunning()
	must(t, err)
	return m
}

func TestDescribeComparesAProcessWithItsAncestors(t *testing.T) {
	const (
		program = `sh -c 'echo $$; exec cat'`
		worker  = `sh -c 'echo $$; read -r line; echo "$line"; read -r line'`
	)
	for script, want := range map[string]struct{ lowers, runsParentsProgram bool }{
		"exec " + program:                       {false, false},
		"ulimit -S -c 0; exec " + program:       {true, false},
		"ulimit -S -c 0; " + program + "; true": {false, false},
		"ulimit -S -c 0; " + worker + "; true":  {true, true},
		worker + "; true":                       {false, true},
	} {
		if m := describeScript(t, script); m.LowersCores != want.lowers || m.RunsParentsProgram != want.runsParentsProgram || m.ForbidsCores {
			t.Errorf("%s: Describe = %+v, want %+v", script, m, want)
		}
	}
}

// After the end of a parent, another process can get its ID.
func TestP1_AncestorThatIsYoungerThanItsChildIsIgnored(t *testing.T) {
	younger, err := readAncestor(int64(os.Getpid()))
	must(t, err)
	for start, want := range map[uint64]bool{younger.StartTime - 1: false, younger.StartTime: true} {
		child := relative{StartTime: start, parent: younger.HostPID, pids: []string{"7"}}
		if l := withAncestors(child); len(l) > 1 != want {
			t.Errorf("a child that started at %d has the ancestors %+v, want some: %t", start, l[1:], want)
		}
	}
}
