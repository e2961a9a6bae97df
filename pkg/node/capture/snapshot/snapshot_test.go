// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"bufio"
	"bytes"
	"embed"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/snapshot"
	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

//go:embed testdata/*.c
var sources embed.FS

var must = required.NoError

// compile compiles a program in testdata.
func compile(t *testing.T, name string) string {
	t.Helper()
	source, err := sources.ReadFile("testdata/" + name)
	must(t, err)
	return stacktest.Compile(t, name, string(source), "-O1", "-g", "-pthread")
}

// target is a running program that answers each line on its standard input.
type target struct {
	*exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
}

// start starts a program that prints "ready".
func start(t testing.TB, program string, args ...string) *target {
	t.Helper()
	required.Root(t, "needs root to trace other processes")
	p := &target{Cmd: exec.Command(program, args...)}
	p.Stderr = os.Stderr
	p.in, _ = p.StdinPipe()
	out, err := p.StdoutPipe()
	if err == nil {
		err = p.Start()
	}
	must(t, err)
	t.Cleanup(p.stop)
	p.out = bufio.NewReader(out)
	p.expect(t, "ready")
	return p
}

func (p *target) stop() {
	_ = p.Process.Kill()
	_ = p.Wait()
}

func (p *target) expect(t testing.TB, want string) {
	t.Helper()
	if got, err := p.out.ReadString('\n'); got != want+"\n" {
		t.Fatalf("the program printed %q, %v; want %q", got, err, want)
	}
}

// running checks that all threads of the program continue.
func (p *target) running(t testing.TB) {
	t.Helper()
	p.order(t, "")
}

// order sends a line, and waits for the answer.
func (p *target) order(t testing.TB, line string) {
	t.Helper()
	_, err := io.WriteString(p.in, line+"\n")
	must(t, err)
	p.expect(t, "running")
}

// taken is a snapshot.
type taken struct {
	snapshottest.Result
	path string
	core *corefile.Core
}

// take takes a snapshot. On a busy machine, the threads may not stop within the limit of a stop.
// The snapshot is then refused, and take tries again.
func (p *target) take(t *testing.T, o snapshottest.Options) taken {
	t.Helper()
	path := filepath.Join(t.TempDir(), "core")
	r, err := snapshottest.Take(t.Context(), p.Process.Pid, path, o)
	for begin := time.Now(); errors.Is(err, snapshot.ErrBusy) && time.Since(begin) < 3*time.Minute; {
		t.Logf("trying again: %v", err)
		r, err = snapshottest.Take(t.Context(), p.Process.Pid, path, o)
	}
	must(t, err)
	return taken{r, path, openCore(t, path)}
}

func openCore(t *testing.T, path string) *corefile.Core {
	t.Helper()
	f, err := os.Open(path)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	size, err := f.Seek(0, io.SeekEnd)
	must(t, err)
	core, err := corefile.Open(f, size)
	must(t, err)
	return core
}

// marks returns the names of the memory of kinds.c that is anywhere in the file.
func (s taken) marks(t *testing.T) string {
	t.Helper()
	b, err := os.ReadFile(s.path)
	must(t, err)
	var names []string
	name := regexp.MustCompile(`^([A-Z]+)>>`)
	for rest := range bytes.SplitSeq(b, []byte("<<")) { // faster than a regular expression
		if match := name.FindSubmatch(rest[:min(len(rest), 16)]); match != nil {
			names = append(names, string(match[1]))
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), " ")
}
