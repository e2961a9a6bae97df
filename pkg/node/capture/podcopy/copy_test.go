// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcopy

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/osthread"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

const user, group = 1000, 1001

var owner = osthread.Credentials{UID: user, GID: group}

func newCopier(t *testing.T) *Copier {
	t.Helper()
	required.Root(t, "changing credentials requires root")
	c := New(Limits{MaxSize: 1 << 30, Preparing: 4, Writing: 4})
	c.allowMemory = true // for temporary directories in memory
	return c
}

// container creates a root directory with a directory /data that belongs to the user.
func container(t *testing.T) (path string, root *os.File) {
	t.Helper()
	path = t.TempDir()
	must(t, os.Chmod(path, 0o755))
	must(t, os.Mkdir(filepath.Join(path, "data"), 0o700))
	must(t, os.Chown(filepath.Join(path, "data"), user, group))
	return path, openRoot(t, path)
}

func openRoot(t *testing.T, path string) *os.File {
	t.Helper()
	fd, err := unix.Open(path, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	must(t, err)
	f := os.NewFile(uintptr(fd), path)
	t.Cleanup(func() { f.Close() })
	return f
}

// createCore creates a file with data, a hole, data, and a hole at its end.
func createCore(t *testing.T) (*os.File, []byte) {
	t.Helper()
	b := make([]byte, 40<<20)
	copy(b, bytes.Repeat([]byte("head"), 1<<18))
	copy(b[20<<20:], bytes.Repeat([]byte("body"), 3<<18))
	f, err := os.CreateTemp(t.TempDir(), "core")
	must(t, err)
	t.Cleanup(func() { f.Close() })
	_, err = f.WriteAt(b[:1<<20], 0)
	must(t, err)
	_, err = f.WriteAt(b[20<<20:23<<20], 20<<20)
	must(t, err)
	must(t, f.Truncate(int64(len(b))))
	return f, b
}

func copyOnce(t *testing.T, c *Copier, root, core *os.File, pattern string) (*Target, error) {
	t.Helper()
	return copyAs(t, c, root, core, pattern, owner)
}

func copyAs(t *testing.T, c *Copier, root, core *os.File, pattern string, o osthread.Credentials) (*Target, error) {
	t.Helper()
	target, err := c.Prepare(t.Context(), int(root.Fd()), pattern, &crash, "web-0", o)
	if err != nil {
		return nil, err
	}
	_, err = target.Write(t.Context(), core)
	return target, err
}

func TestCopyIsCompleteSparseAndOwnedByProcess(t *testing.T) {
	for _, tmpfile := range []bool{true, false} {
		c := newCopier(t)
		c.tmpfile = tmpfile
		path, root := container(t)
		core, want := createCore(t)
		_, err := core.Seek(5, 0)
		must(t, err)
		target, err := copyOnce(t, c, root, core, "/data/core-%f-%p")
		must(t, err)
		if target.Path() != "/data/core-server-7" {
			t.Errorf("the path is %s", target.Path())
		}
		got, err := os.ReadFile(filepath.Join(path, target.Path()))
		must(t, err)
		if !bytes.Equal(got, want) {
			t.Error("the copy differs")
		}
		if _, err := unix.Getxattr(filepath.Join(path, target.Path()), "user.coredump.copy", nil); err == unix.ENODATA {
			t.Error("the copy has no extended attribute, want the mark that prevents its upload")
		}
		var st unix.Stat_t
		must(t, unix.Lstat(filepath.Join(path, target.Path()), &st))
		if st.Uid != user || st.Gid != group || st.Mode != unix.S_IFREG|0o600 || st.Nlink != 1 || st.Blocks*512 > 8<<20 {
			t.Errorf("Lstat = %+v, want a regular file of %d:%d with mode 0600, one link and at most 8 MiB on disk",
				st, user, group)
		}
		if names := list(t, filepath.Join(path, "data")); len(names) != 1 {
			t.Errorf("remaining files: %v", names)
		}
		if at, _ := core.Seek(0, 1); at != 5 {
			t.Error("the offset of the core has changed")
		}
		if _, err := target.Write(t.Context(), core); !errors.Is(err, os.ErrClosed) {
			t.Errorf("second call of Write: %v", err)
		}
		if c.Hung() != 0 || len(c.writing) != 0 || len(c.preparing) != 0 {
			t.Error("a slot is still in use")
		}
	}
}

func TestCopyHasOnlyPermissionsOfProcess(t *testing.T) {
	c := newCopier(t)
	path, root := container(t)
	core, _ := createCore(t)
	must(t, os.Mkdir(filepath.Join(path, "others"), 0o755))
	must(t, os.Mkdir(filepath.Join(path, "hidden"), 0o700))
	must(t, os.Mkdir(filepath.Join(path, "hidden/data"), 0o777))
	must(t, os.Mkdir(filepath.Join(path, "shared"), 0))
	must(t, os.Chown(filepath.Join(path, "shared"), 0, 2000))
	must(t, os.Chmod(filepath.Join(path, "shared"), 0o2770|fs.ModeSetgid))
	for _, pattern := range []string{"/others/core", "/hidden/data/core", "/shared/core", "/core"} {
		if _, err := copyOnce(t, c, root, core, pattern); !errors.Is(err, unix.EACCES) {
			t.Errorf("copy to %s = %v, want EACCES", pattern, err)
		}
	}
	// The supplementary groups include the fsGroup of the pod.
	target, err := c.Prepare(t.Context(), int(root.Fd()), "/shared/core", &crash, "web-0", osthread.Credentials{UID: user, GID: group, Groups: []uint32{5, 2000}})
	must(t, err)
	_, err = target.Write(t.Context(), core)
	must(t, err)
	// Without capabilities, root needs the permissions of the directory.
	must(t, os.Chmod(filepath.Join(path, "data"), 0o700))
	if target, err = c.Prepare(t.Context(), int(root.Fd()), "/data/core", &crash, "web-0", osthread.Credentials{}); err == nil {
		_, err = target.Write(t.Context(), core)
	}
	if !errors.Is(err, unix.EACCES) {
		t.Errorf("root without capabilities: %v", err)
	}
}

// The memory of the node handler contains the credentials of the store.
func TestP12_ProcessStaysUndumpableAfterCopy(t *testing.T) {
	c := newCopier(t)
	kerneltest.Configure(t, "", "0")
	kerneltest.Set(t, "fs/suid_dumpable", "2")
	before, err := unix.PrctlRetInt(unix.PR_GET_DUMPABLE, 0, 0, 0, 0)
	must(t, err)
	must(t, unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0))
	t.Cleanup(func() { must(t, unix.Prctl(unix.PR_SET_DUMPABLE, uintptr(before), 0, 0, 0)) })
	_, root := container(t)
	core, _ := createCore(t)
	_, err = copyOnce(t, c, root, core, "/data/core")
	must(t, err)
	if now, err := unix.PrctlRetInt(unix.PR_GET_DUMPABLE, 0, 0, 0, 0); err != nil || now != 0 {
		t.Errorf("PR_GET_DUMPABLE is %d (%v) after a copy, want 0", now, err)
	}
}

func TestP12_DumpOfPrivilegedProcessIsNotCopied(t *testing.T) {
	c := newCopier(t)
	_, root := container(t)
	if _, err := c.Prepare(t.Context(), int(root.Fd()), "/data/core", &spool.Meta{Dumpable: 2}, "web-0", owner); reasonOf(err) != "refused" {
		t.Errorf("Prepare = %v, want the reason refused", err)
	}
}

func TestLimitsAreEnforced(t *testing.T) {
	c := newCopier(t)
	path, root := container(t)
	core, b := createCore(t)
	c.limits.MaxSize = int64(len(b)) - 1
	if _, err := copyOnce(t, c, root, core, "/data/core"); reasonOf(err) != "too-large" {
		t.Errorf("copy = %v, want the reason too-large", err)
	}
	c.limits.MaxSize++
	c.limits.FreePercent = 100
	if _, err := copyOnce(t, c, root, core, "/data/core"); reasonOf(err) != "no-space" {
		t.Errorf("copy = %v, want the reason no-space", err)
	}
	c.limits.FreePercent = 0
	ctx, cancel := context.WithCancel(t.Context())
	target, err := c.Prepare(ctx, int(root.Fd()), "/data/core", &crash, "web-0", owner)
	must(t, err)
	cancel()
	if _, err := target.Write(ctx, core); reasonOf(err) != "deadline" {
		t.Errorf("Write = %v, want the reason deadline", err)
	}
	if names := list(t, filepath.Join(path, "data")); len(names) != 0 {
		t.Errorf("remaining files: %v", names)
	}
	if _, err := copyOnce(t, c, root, core, "/data/core"); err != nil {
		t.Errorf("within the limits: %v", err)
	}
}

func TestIncompleteCopyIsRemoved(t *testing.T) {
	for _, tmpfile := range []bool{true, false} {
		c := newCopier(t)
		c.tmpfile = tmpfile
		c.sync = func(*os.File) error { return unix.ENOSPC }
		path, root := container(t)
		core, _ := createCore(t)
		if _, err := copyOnce(t, c, root, core, "/data/core"); reasonOf(err) != "no-space" {
			t.Errorf("copy = %v, want the reason no-space", err)
		}
		if names := list(t, filepath.Join(path, "data")); len(names) != 0 {
			t.Errorf("remaining files: %v", names)
		}
	}
}

func list(t *testing.T, dir string) (names []string) {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}
