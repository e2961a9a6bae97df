// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshots

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

var must = required.NoError

// program is a running program of testdata.
type program struct {
	cmd    *exec.Cmd
	in     io.Writer
	out    *bufio.Reader
	errors bytes.Buffer
}

// compile compiles a C program of testdata, and returns its path.
func compile(t *testing.T, name string, flags ...string) string {
	t.Helper()
	return stacktest.Compile(t, name, fmt.Sprintf("#include <%s>", name), append(flags, "-Itestdata", "-pthread")...)
}

// start starts a program in its own PID namespace, like a container, until the test ends.
func start(t *testing.T, command ...string) *program {
	t.Helper()
	requireRoot(t)
	p := &program{cmd: exec.Command(command[0], command[1:]...)}
	p.cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWPID}
	p.cmd.Stderr = &p.errors
	in, err := p.cmd.StdinPipe()
	must(t, err)
	out, err := p.cmd.StdoutPipe()
	must(t, err)
	must(t, p.cmd.Start())
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill()
		_ = p.cmd.Wait()
	})
	p.in = in
	p.out = bufio.NewReader(out)
	return p
}

func requireRoot(t *testing.T) {
	t.Helper()
	required.Root(t, "needs root for cgroups and PID namespaces")
}

// line returns the next line that the program prints.
func (p *program) line(t *testing.T) string {
	t.Helper()
	line, err := p.out.ReadString('\n')
	if err != nil {
		t.Fatalf("the program ended (%v), want that it continues\n%s", p.cmd.Wait(), &p.errors)
	}
	return strings.TrimSpace(line)
}

// awaitWork blocks until a program with program.h has done its work once more.
func (p *program) awaitWork(t *testing.T) {
	t.Helper()
	_, _ = io.WriteString(p.in, "\n") // if it has ended, line reports how
	p.line(t)
}

// snapshot takes a snapshot, and returns the path of its core.
func (p *program) snapshot(t *testing.T, o snapshottest.Options) (string, snapshottest.Result) {
	t.Helper()
	core := filepath.Join(t.TempDir(), "core")
	result, err := snapshottest.Take(t.Context(), p.cmd.Process.Pid, core, o)
	if err != nil {
		t.Fatalf("no snapshot: %v", err)
	}
	t.Logf("stopped for %v and %v; inexact: %v", result.FirstStop, result.SecondStop, result.Inexact)
	return core, result
}
