// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/osthread"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// inContainer runs an operation of runInContainer in a new mount namespace. The script prepares the
// namespace and runs $1.
func inContainer(t *testing.T, script, operation, dir string) {
	t.Helper()
	cmd := exec.Command("unshare", "--mount", "/bin/sh", "-ec", script, "sh", "/proc/self/exe")
	exe, err := os.Executable()
	must(t, err)
	cmd.Args[len(cmd.Args)-1] = exe
	cmd.Env = append(os.Environ(), "COREDUMP_TEST_CONTAINER="+operation, "COREDUMP_TEST_DIR="+dir)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s in a container: %v: %s", operation, err, out)
	}
}

// runInContainer runs in the process that inContainer starts.
func runInContainer(operation, dir string) error {
	s := &Settings{Dir: dir, HostDir: dir, Socket: "/run/coredump-test/core.sock", ProcSys: "/proc/sys",
		Namespaces: osthread.HostNamespaces()}
	switch operation {
	case "socket":
		pattern, err := socketPattern(s.Socket)
		if err == nil {
			_, err = s.apply(Values{CorePattern: pattern, CorePipeLimit: "16"}, false)
		}
		return err
	case "pipe":
		pattern, err := s.Install("/bin/true", []byte("{}"))
		if err == nil {
			_, err = s.apply(Values{CorePattern: pattern, CorePipeLimit: "16", SuidDumpable: "2"}, false)
		}
		return err
	case "uninstall":
		_, err := s.Uninstall()
		return err
	}
	return errors.New("unknown operation")
}

// real returns the Settings of this machine, without a directory.
func real() *Settings {
	return &Settings{Dir: "/none", HostDir: "/none", ProcSys: "/proc/sys", Namespaces: osthread.HostNamespaces()}
}

func TestSocketIsSetFromContainer(t *testing.T) {
	kerneltest.RequireSockets(t)
	dir := filepath.Join(kerneltest.Dir(t), "h")
	kerneltest.Configure(t, "", "0")
	was := values(t, real())
	inContainer(t, `exec "$1"`, "socket", dir)
	if got := kerneltest.Get(t, "kernel/core_pattern"); got != "@@/run/coredump-test/core.sock" {
		t.Errorf("core_pattern = %q, want @@/run/coredump-test/core.sock", got)
	}
	inContainer(t, `exec "$1"`, "uninstall", dir)
	if now := values(t, real()); !maps.Equal(now, was) {
		t.Errorf("%v, want %v", now, was)
	}
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory was not removed: %v", err)
	}
}

// User 0 can write kernel settings without capabilities. The directory is a mount point, like a
// hostPath volume.
func TestPipeIsSetWithoutCapabilities(t *testing.T) {
	dir := filepath.Join(kerneltest.Dir(t), "h")
	kerneltest.Configure(t, "", "0")
	must(t, os.Mkdir(dir, 0o755))
	was := values(t, real())
	const mount, drop = `mount --bind "$COREDUMP_TEST_DIR" "$COREDUMP_TEST_DIR"; `, `exec setpriv --bounding-set=-all --inh-caps=-all --no-new-privs "$1"`
	inContainer(t, mount+drop, "pipe", dir)
	got := values(t, real())
	if !strings.HasPrefix(got[CorePattern], "|"+dir+"/corepipe-") || got[CorePipeLimit] != "16" || got[SuidDumpable] != "2" {
		t.Errorf("settings = %v, want a pipe to corepipe in %s, a pipe limit of 16 and suid_dumpable 2", got, dir)
	}
	inContainer(t, mount+`exec "$1"`, "uninstall", dir)
	if now := values(t, real()); !maps.Equal(now, was) {
		t.Errorf("%v, want %v", now, was)
	}
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the directory was not removed: %v", err)
	}
}

func TestSocketOfSystemdIsRestored(t *testing.T) {
	kerneltest.RequireSockets(t)
	const socket = "@@/run/systemd/coredumpd/kernel"
	for script, want := range map[string]string{
		`exec "$1"`: socket,
		`exec setpriv --bounding-set=-all --inh-caps=-all --no-new-privs "$1"`: "|/usr/lib/systemd/systemd-coredump %P %u %g %s %t %c %h %d %F",
	} {
		t.Run(want[:2], func(t *testing.T) {
			dir := filepath.Join(kerneltest.Dir(t), "h")
			kerneltest.Configure(t, socket, "0")
			inContainer(t, script, "pipe", dir)
			if got := kerneltest.Get(t, "kernel/core_pattern"); !strings.HasPrefix(got, "|"+dir) {
				t.Errorf("core_pattern is %q while installed", got)
			}
			inContainer(t, script, "uninstall", dir)
			if got := kerneltest.Get(t, "kernel/core_pattern"); got != want {
				t.Errorf("core_pattern is %q, want %q", got, want)
			}
		})
	}
}

func TestInstallFailsOnNoexecFileSystem(t *testing.T) {
	required.Root(t, "needs root to mount")
	s := newSettings(t, before)
	must(t, os.Mkdir(s.Dir, 0o755))
	if err := unix.Mount("none", s.Dir, "tmpfs", unix.MS_NOEXEC, ""); err != nil {
		required.Missing(t, " : "+err.Error())
	}
	defer unix.Unmount(s.Dir, 0)
	os.Chmod(s.Dir, 0o755)
	if err := install(s, "1"); !errors.Is(err, ErrNoexec) {
		t.Errorf("install = %v, want ErrNoexec", err)
	}
	if got := values(t, s); !maps.Equal(got, before) {
		t.Errorf("settings = %v, want the unchanged %v", got, before)
	}
}
