// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package forward

import (
	"bytes"
	"errors"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// startProcess starts a process that represents a crashed one, in a directory and with the given
// UID and GID. It first runs the shell commands. startProcess returns the PID.
func startProcess(t *testing.T, dir string, id uint32, commands ...string) int {
	t.Helper()
	required.Root(t, "needs root to use the credentials of another user")
	cmd := exec.Command("/bin/sh", "-ec", strings.Join(append(commands, "echo; exec sleep 1000"), "\n"))
	cmd.Dir = dir
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: id, Gid: id, Groups: []uint32{id, 12345}}}
	out, err := cmd.StdoutPipe()
	must(t, err)
	must(t, cmd.Start())
	t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
	_, err = out.Read(make([]byte, 1))
	must(t, err)
	return cmd.Process.Pid
}

func fileOf(t *testing.T, pid int, path string) File {
	t.Helper()
	thread, err := unix.Open("/proc/"+strconv.Itoa(pid), unix.O_PATH, 0)
	must(t, err)
	t.Cleanup(func() { unix.Close(thread) })
	return File{Thread: thread, Verify: func() error { return nil }, Path: path, Dumpable: 1, Limit: math.MaxUint64,
		HostRoot: "/"}
}

const nobody = 65534

// core returns a simulated core with data, zeros and an incomplete page.
func core() []byte {
	b := bytes.Repeat([]byte("core"), 3*pageSize/4)
	b = append(b, make([]byte, 100*pageSize)...)
	b = append(b, bytes.Repeat([]byte("x"), pageSize)...)
	return append(b, make([]byte, 17)...)
}

func TestFileIsCompleteAndBelongsToTheProcess(t *testing.T) {
	for _, id := range []int{0, nobody} {
		dir := kerneltest.DirOf(t, id)
		n, err := fileOf(t, startProcess(t, dir, uint32(id)), "core.1").Write(bytes.NewReader(core()))
		if err != nil || n != int64(len(core())) {
			t.Fatalf("Write = %d, %v; want %d bytes", n, err, len(core()))
		}
		var st unix.Stat_t
		must(t, unix.Stat(filepath.Join(dir, "core.1"), &st))
		if int(st.Uid) != id || int(st.Gid) != id || st.Mode != unix.S_IFREG|0o600 || st.Blocks*512 > 8*pageSize {
			t.Errorf("owner %d:%d, mode %o, %d blocks", st.Uid, st.Gid, st.Mode, st.Blocks)
		}
		if b, err := os.ReadFile(filepath.Join(dir, "core.1")); err != nil || !bytes.Equal(b, core()) {
			t.Errorf("%d bytes: %v", len(b), err)
		}
		if wd, err := os.Getwd(); err != nil || wd == dir {
			t.Errorf("the working directory of this process is %s, %v", wd, err)
		}
	}
}

func TestFileNeedsWriteAccessOfTheProcess(t *testing.T) {
	dir := kerneltest.Dir(t) // belongs to root
	pid := startProcess(t, dir, nobody)
	for _, path := range []string{"core", filepath.Join(dir, "core"), "no/such/core", "/"} {
		if _, err := fileOf(t, pid, path).Write(bytes.NewReader(core())); err == nil {
			t.Errorf("%s was written", path)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the directory contains %v, want no file", left)
	}
	// Root has no access without capabilities, as in a container.
	other := kerneltest.DirOf(t, nobody)
	must(t, os.Chmod(other, 0o700))
	pid = startProcess(t, "/", 0, `exec setpriv --bounding-set=-all --inh-caps=-all sh -c "echo; exec sleep 1000"`)
	if _, err := fileOf(t, pid, filepath.Join(other, "core")).Write(bytes.NewReader(core())); !errors.Is(err, unix.EACCES) {
		t.Errorf("root without capabilities: %v", err)
	}
}

// Another process creates a file at the path of the core file.
func TestP10_ExistingFilesAreNotOpened(t *testing.T) {
	secret := filepath.Join(kerneltest.Dir(t), "secret")
	must(t, os.WriteFile(secret, []byte("secret"), 0o600))
	for name, create := range map[string]func(string) error{
		"link":      func(name string) error { return os.Symlink(secret, name) },
		"hard link": func(name string) error { return os.Link(secret, name) },
		"FIFO":      func(name string) error { return unix.Mkfifo(name, 0o666) },
		"old core":  func(name string) error { return os.WriteFile(name, []byte("old and longer than that"), 0o666) },
	} {
		dir := kerneltest.DirOf(t, nobody)
		path := filepath.Join(dir, "core")
		must(t, create(path))
		if _, err := fileOf(t, startProcess(t, dir, nobody), "core").Write(strings.NewReader("core")); err != nil {
			t.Errorf("%s: Write = %v, want it to replace the file", name, err)
		}
		if st, err := os.Lstat(path); err != nil || !st.Mode().IsRegular() || st.Size() != 4 {
			t.Errorf("%s: Lstat = %v, %v; want a regular file of 4 bytes", name, st, err)
		}
	}
	if b, _ := os.ReadFile(secret); string(b) != "secret" {
		t.Errorf("the other file was changed to %q", b)
	}
	// A magic link can leave the root directory of the process.
	pid := startProcess(t, "/", 0)
	if _, err := fileOf(t, pid, "/proc/self/root/tmp/core").Write(strings.NewReader("core")); !errors.Is(err, unix.ELOOP) {
		t.Errorf("Write through a magic link = %v, want ELOOP", err)
	}
}

func TestFileObeysCoreLimit(t *testing.T) {
	dir := kerneltest.DirOf(t, nobody)
	pid := startProcess(t, dir, nobody)
	for limit, expected := range map[uint64]int64{pageSize: pageSize, 2*pageSize + 100: 2 * pageSize, 3 * pageSize: 103 * pageSize, 1 << 30: int64(len(core()))} {
		f := fileOf(t, pid, "core")
		f.Limit = limit
		n, err := f.Write(bytes.NewReader(core()))
		st, serr := os.Stat(filepath.Join(dir, "core"))
		if err != nil || serr != nil || n != expected || st.Size() != expected {
			t.Errorf("%d: %d bytes, want %d: %v %v", limit, n, expected, err, serr)
		}
	}
	os.Remove(filepath.Join(dir, "core"))
	for name, change := range map[string]func(*File){
		"limit of 0":                      func(f *File) { f.Limit = 0 },
		"limit below one page":            func(f *File) { f.Limit = pageSize - 1 },
		"not dumpable":                    func(f *File) { f.Dumpable = 0 },
		"dumpable 2 with a relative path": func(f *File) { f.Dumpable = 2 },
		"empty path":                      func(f *File) { f.Path = "" },
	} {
		f := fileOf(t, pid, "core")
		change(&f)
		if _, err := f.Write(bytes.NewReader(core())); err != ErrNoDump {
			t.Errorf("%s: Write = %v, want ErrNoDump", name, err)
		}
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the directory contains %v, want no file", left)
	}
}

func TestFileObeysFileSizeLimit(t *testing.T) {
	dir := kerneltest.DirOf(t, nobody)
	pid := startProcess(t, dir, nobody, "ulimit -f 80") // blocks of 512 bytes
	if n, err := fileOf(t, pid, "core").Write(bytes.NewReader(core())); err != nil || n != 10*pageSize {
		t.Errorf("Write = %d, %v; want the limit of %d bytes", n, err, 10*pageSize)
	}
}

func TestP12_DumpOfPrivilegedProcessBelongsToRoot(t *testing.T) {
	dir := kerneltest.DirOf(t, nobody)
	f := fileOf(t, startProcess(t, dir, nobody), filepath.Join(dir, "core"))
	f.Dumpable = 2
	if _, err := f.Write(strings.NewReader("core")); err != nil {
		t.Fatal(err)
	}
	if st, err := os.Stat(f.Path); err != nil || st.Sys().(*syscall.Stat_t).Uid != 0 || st.Mode().Perm() != 0o600 {
		t.Errorf("Stat = %v, %v; want a file of root with mode 0600", st, err)
	}
	if _, err := f.Write(strings.NewReader("more")); !errors.Is(err, unix.EEXIST) {
		t.Errorf("an existing file was replaced: %v", err)
	}
}

func TestNoFileIsWrittenIfTheProcessHasEnded(t *testing.T) {
	dir := kerneltest.DirOf(t, nobody)
	gone := errors.New("gone")
	f := fileOf(t, startProcess(t, dir, nobody), "core")
	f.Verify = func() error { return gone }
	if _, err := f.Write(bytes.NewReader(core())); !errors.Is(err, gone) {
		t.Errorf("Write = %v, want the error of Verify", err)
	}
	if left, _ := os.ReadDir(dir); len(left) > 0 {
		t.Errorf("the directory contains %v, want no file", left)
	}
}
