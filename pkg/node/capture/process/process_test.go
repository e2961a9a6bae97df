// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

var must = required.NoError

func newEntry(t testing.TB) *spool.Writer {
	t.Helper()
	s, err := spool.Open(filepath.Join(t.TempDir(), "spool"))
	must(t, err)
	t.Cleanup(func() { s.Close() })
	w, err := s.Create("entry")
	must(t, err)
	t.Cleanup(func() { w.Close() })
	return w
}

// start starts a process, which is killed when the test ends, and opens it.
func start(t testing.TB, cmd *exec.Cmd) *Process {
	t.Helper()
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	fd := -1
	cmd.SysProcAttr.PidFD = &fd
	must(t, cmd.Start())
	if fd < 0 {
		required.Missing(t, "this kernel has no pidfds")
	}
	t.Cleanup(func() { kill(cmd) })
	p, err := Open(cmd.Process.Pid, 0, os.NewFile(uintptr(fd), "pidfd"), time.Now())
	must(t, err)
	t.Cleanup(p.Close)
	return p
}

// saveFiles returns a new entry with files of p. Unlike SaveFiles, it waits until all are written.
func saveFiles(t *testing.T, p *Process, names []string, environValues bool) *spool.Writer {
	t.Helper()
	w := newEntry(t)
	p.SaveFiles(w.Entry, names, environValues)
	p.Wait()
	return w
}

func kill(cmd *exec.Cmd) {
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
}

// sleep returns a command that waits to be killed.
func sleep(env ...string) *exec.Cmd {
	cmd := exec.Command("sleep", "1000")
	cmd.Env = env
	return cmd
}

// duplicate returns a duplicate of the pidfd, which Open closes.
func (p *Process) duplicate(t testing.TB) *os.File {
	t.Helper()
	fd, err := unix.FcntlInt(p.pidfd.Fd(), unix.F_DUPFD_CLOEXEC, 0)
	must(t, err)
	return os.NewFile(uintptr(fd), "pidfd")
}

func TestDescribeFailsAfterTheProcessHasEnded(t *testing.T) {
	cmd := sleep()
	p := start(t, cmd)
	var m spool.Meta
	must(t, p.Describe(&m))
	if m.StartTime == 0 || !strings.HasSuffix(m.Exe, "sleep") || m.Cgroup == "" || m.PID == 0 || p.Root() == nil {
		t.Errorf("Describe = %+v, want a start time, the program sleep, a cgroup, a PID and an open root", m)
	}
	if m.Parent.HostPID != int64(os.Getpid()) || m.Parent.StartTime == 0 || m.Parent.StartTime > m.StartTime {
		t.Errorf("the parent is %+v, want this process", m.Parent)
	}
	kill(cmd)
	if err := p.Verify(); !errors.Is(err, ErrGone) {
		t.Errorf("Verify of a reaped process: %v", err)
	}
	if err := p.Describe(&m); !errors.Is(err, ErrGone) {
		t.Errorf("Describe of a reaped process: %v", err)
	}
}

// A rolling update of a program on a volume replaces the file while it runs.
func TestReplacedProgramKeepsItsName(t *testing.T) {
	program, err := exec.LookPath("sleep")
	must(t, err)
	content, err := os.ReadFile(program)
	must(t, err)
	server := filepath.Join(t.TempDir(), "server")
	must(t, os.WriteFile(server, content, 0o755))
	cmd := exec.Command(server, "1000")
	cmd.Args[0] = "sleep" // one program of coreutils can have several names
	p := start(t, cmd)
	must(t, os.Remove(server))
	var m spool.Meta
	must(t, p.Describe(&m))
	if m.Exe != server {
		t.Errorf("got %q, want %q", m.Exe, server)
	}
}

func TestDescribeWorksIfMainThreadHasEnded(t *testing.T) {
	fd := -1
	cmd := kerneltest.WithoutMainThread(false)
	cmd.SysProcAttr = &syscall.SysProcAttr{PidFD: &fd}
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { kill(cmd) })
	_, err = out.Read(make([]byte, 1))
	must(t, err)
	p, err := Open(cmd.Process.Pid, 0, os.NewFile(uintptr(fd), "pidfd"), time.Now())
	must(t, err)
	defer p.Close()
	var m spool.Meta
	must(t, p.Describe(&m))
	own, err := os.ReadFile("/proc/self/cgroup")
	must(t, err)
	if !strings.HasSuffix(m.Exe, ".test") || m.Cgroup != string(own) || m.PID != int64(cmd.Process.Pid) || p.Root() == nil {
		t.Errorf("%+v, root %v", m, p.Root())
	}
	if ancestor, err := readAncestor(m.PID); err != nil || ancestor.exe != m.Exe || ancestor.cgroup != m.Cgroup {
		t.Errorf("readAncestor = %+v, %v; want the same executable and cgroup", ancestor, err)
	}
}

func TestP1_PidfdOfAnotherProcessIsRefused(t *testing.T) {
	one := start(t, sleep())
	other := start(t, sleep())
	if _, err := Open(one.pid, 0, other.duplicate(t), time.Now()); !errors.Is(err, ErrGone) {
		t.Errorf("Open = %v, want ErrGone", err)
	}
	for _, pid := range []int{one.pid, -1} { // the first one is not dumping core
		if _, err := Open(pid, 0, nil, time.Now()); !errors.Is(err, ErrGone) {
			t.Errorf("process %d without a pidfd: %v", pid, err)
		}
	}
}

// If the PID of the crashed process is reused, nothing may be read from the new process.
func TestP1_ReusedPIDIsNotTheCrashedProcess(t *testing.T) {
	required.Root(t, "needs root to choose the PID of a new process")
	for range 20 {
		victim := sleep()
		held := start(t, victim)
		pid := held.pid
		kill(victim)
		if os.WriteFile("/proc/sys/kernel/ns_last_pid", []byte(strconv.Itoa(pid-1)), 0) != nil {
			required.Missing(t, "this kernel does not allow to choose the PID of a new process")
		}
		other := sleep()
		must(t, other.Start())
		t.Cleanup(func() { kill(other) })
		if other.Process.Pid != pid {
			continue // another process got the PID
		}
		if err := held.Verify(); !errors.Is(err, ErrGone) {
			t.Errorf("Verify: %v", err)
		}
		if b, err := held.Read("stat", 4096); err == nil {
			t.Errorf("Read returned data of the new process: %q", b)
		}
		var m spool.Meta
		if err := held.Describe(&m); err == nil || m.StartTime != 0 || m.Exe != "" || m.Cgroup != "" {
			t.Errorf("Describe returned data of the new process: %+v, %v", m, err)
		}
		if _, err := Open(pid, 0, held.duplicate(t), time.Now()); !errors.Is(err, ErrGone) {
			t.Errorf("Open with the pidfd of the crashed process: %v", err)
		}
		return
	}
	required.Missing(t, "other processes always got the PID")
}

func TestStartTimeIgnoresTheNameOfTheProcess(t *testing.T) {
	rest := " S 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 12345 20 21"
	for _, comm := range []string{"sleep", "a b", ") R 1 1 1 1 1", "((", "\n) S"} {
		got, err := startTime([]byte("7 (" + comm + ")" + rest))
		if err != nil || got != 12345 {
			t.Errorf("startTime with the name %q = %d, %v; want 12345", comm, got, err)
		}
	}
	for _, bad := range []string{"", "7 (x", "7 (x) S 1 2", "7 (x)" + strings.Repeat(" x", 30)} {
		if _, err := startTime([]byte(bad)); err == nil {
			t.Errorf("%q: no error", bad)
		}
	}
}

func TestP11_WholeValueOfAVariableIsRedacted(t *testing.T) {
	const environ = "KEY=aHVudGVyMg==\x00DSN=password=hunter2\nuser=app\x00hunter2\x00"
	if got, want := string(redact([]byte(environ))), "KEY=<redacted>\x00DSN=<redacted>\x00"; got != want {
		t.Errorf("redact(%q) = %q, want %q", environ, got, want)
	}
}

func TestP11_OnlyConfiguredFilesAreWritten(t *testing.T) {
	p := start(t, sleep("SECRET=hunter2", "PATH=/bin"))
	for _, values := range []bool{false, true} {
		w := saveFiles(t, p, Files, values)
		files, err := w.ContextFiles()
		must(t, err)
		if len(files) != len(Files) {
			t.Errorf("saved files = %v, want %v", files, Files)
		}
		b, err := w.ReadFile(spool.ContextDir+"/proc/environ", 1000)
		must(t, err)
		if want := map[bool]string{false: "SECRET=<redacted>\x00PATH=<redacted>\x00", true: "SECRET=hunter2\x00PATH=/bin\x00"}[values]; string(b) != want {
			t.Errorf("environ: %q", b)
		}
		if b, err = w.ReadFile(spool.ContextDir+"/proc/maps", maxProcFile); err != nil || !strings.Contains(string(b), "sleep") {
			t.Errorf("maps: %v", err)
		}
		if b, err = w.ReadFile(spool.ContextDir+"/proc/fd", maxProcFile); err != nil || !strings.Contains(string(b), `0 "/dev/null"`) {
			t.Errorf("fd: %q, %v", b, err)
		}
	}
	w := saveFiles(t, p, []string{"limits", "../../etc/passwd", "mem"}, false)
	if files, err := w.ContextFiles(); err != nil || len(files) != 1 || filepath.Base(files[0]) != "limits" {
		t.Errorf("saved files = %v, %v; want only limits", files, err)
	}
}

func TestAuxiliaryVectorIsSavedByDefault(t *testing.T) {
	cmd := exec.Command("yes")
	out, err := cmd.StdoutPipe()
	must(t, err)
	p := start(t, cmd)
	_, err = out.Read(make([]byte, 1)) // Start can return before the kernel has written the vector
	must(t, err)
	w := saveFiles(t, p, DefaultFiles, false)
	want, err := os.ReadFile(fmt.Sprintf("/proc/%d/auxv", cmd.Process.Pid))
	must(t, err)
	if got, err := w.ReadFile(spool.ProcDir+"/auxv", maxProcFile); err != nil || string(got) != string(want) {
		t.Errorf("proc/auxv = %x, %v; want %x", got, err, want)
	}
}

func TestListOfOpenFilesHasMaximumSize(t *testing.T) {
	dir := t.TempDir()
	for range 14 { // a path of 3.5 KiB, which is four times as long when it is quoted
		dir = filepath.Join(dir, strings.Repeat("\x01", 250))
	}
	must(t, os.MkdirAll(dir, 0o700))
	open, err := os.Open(dir)
	must(t, err)
	defer open.Close()
	cmd := sleep()
	for range 500 {
		cmd.ExtraFiles = append(cmd.ExtraFiles, open)
	}
	p := start(t, cmd)
	w := saveFiles(t, p, []string{"fd"}, false)
	b, err := w.ReadFile(spool.ContextDir+"/proc/fd", 1<<30)
	must(t, err)
	if len(b) > maxProcFile || len(b) < maxProcFile/2 || b[len(b)-1] != '\n' {
		t.Errorf("%d bytes, the last ones are %q", len(b), b[max(0, len(b)-20):])
	}
}

// The environment and the command line can contain secrets.
func TestP11_DefaultFilesContainNoSecrets(t *testing.T) {
	cmd := sleep("SECRET=hunter2")
	cmd.Args[0] = "hunter2"
	p := start(t, cmd)
	w := saveFiles(t, p, DefaultFiles, false)
	files, err := w.ContextFiles()
	must(t, err)
	if len(files) == 0 {
		t.Error("no files")
	}
	for _, name := range files {
		if b, err := w.ReadFile(name, maxProcFile); err != nil || strings.Contains(string(b), "hunter2") {
			t.Errorf("%s contains the secret: %v", name, err)
		}
	}
}

// A process can delay reads of its files in /proc.
func TestP6_SlowProcFilesDelayTheCrashByOneTimeout(t *testing.T) {
	dir := t.TempDir()
	must(t, unix.Mkfifo(filepath.Join(dir, StatusFile), 0o600)) // blocks the reader
	proc, err := os.Open(dir)
	must(t, err)
	defer proc.Close()
	p := &Process{thread: int(proc.Fd())}
	p.SaveFiles(newEntry(t).Entry, []string{StatusFile}, false)
	unblock, err := os.OpenFile(filepath.Join(dir, StatusFile), os.O_WRONLY, 0)
	must(t, err)
	must(t, unblock.Close())
	p.Wait()
}
