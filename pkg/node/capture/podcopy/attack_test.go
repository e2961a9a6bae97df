// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcopy

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/osthread"
	"example.io/coredump/test/required"
)

var must = required.NoError

func TestP10_LinksAreNotFollowed(t *testing.T) {
	for _, tmpfile := range []bool{true, false} {
		c := newCopier(t)
		c.tmpfile = tmpfile
		path, root := container(t)
		// Use the credentials of root, so that only the lookup of names restricts access.
		must(t, os.Chmod(filepath.Join(path, "data"), 0o777))
		core, _ := createCore(t)
		outside := t.TempDir()
		must(t, os.Chmod(outside, 0o777))
		victim := filepath.Join(outside, "victim")
		must(t, os.WriteFile(victim, []byte("mine"), 0o666))
		must(t, os.Mkdir(filepath.Join(path, "data/sub"), 0o777))
		must(t, os.Chmod(filepath.Join(path, "data/sub"), 0o777))
		for link, to := range map[string]string{
			"data/out": outside, "data/in": "sub", "data/root": "/", "data/self": "/proc/self/root", "data/file": victim, "data/dangling": outside + "/new",
		} {
			must(t, os.Symlink(to, filepath.Join(path, link)))
		}
		for _, pattern := range []string{"/data/out/core", "/data/in/core", "/data/root/data/core", "/data/self/core"} {
			if _, err := copyAs(t, c, root, core, pattern, osthread.Credentials{}); reasonOf(err) != "refused" {
				t.Errorf("copy to %s = %v, want the reason refused", pattern, err)
			}
		}
		for _, pattern := range []string{"/data/file", "/data/dangling"} {
			if _, err := copyAs(t, c, root, core, pattern, osthread.Credentials{}); reasonOf(err) != "exists" {
				t.Errorf("copy to %s = %v, want the reason exists", pattern, err)
			}
		}
		if b, err := os.ReadFile(victim); string(b) != "mine" || len(list(t, outside)) != 1 {
			t.Errorf("a file outside of the container was written: %q, %v, %v", b, err, list(t, outside))
		}
	}
}

func TestP10_ExistingFilesAreNotModified(t *testing.T) {
	for _, tmpfile := range []bool{true, false} {
		c := newCopier(t)
		c.tmpfile = tmpfile
		path, root := container(t)
		core, _ := createCore(t)
		data := filepath.Join(path, "data")
		must(t, unix.Mkfifo(filepath.Join(data, "fifo"), 0o666))
		must(t, unix.Mknod(filepath.Join(data, "null"), unix.S_IFCHR|0o666, int(unix.Mkdev(1, 3))))
		must(t, os.Mkdir(filepath.Join(data, "dir"), 0o777))
		must(t, os.WriteFile(filepath.Join(data, "file"), []byte("mine"), 0o666))
		for _, name := range []string{"fifo", "null", "dir", "file"} {
			if _, err := copyOnce(t, c, root, core, "/data/"+name); reasonOf(err) != "exists" {
				t.Errorf("copy to %s = %v, want the reason exists", name, err)
			}
			if name == "dir" {
				continue
			}
			// As a component of the path. Opening a FIFO would block.
			if _, err := copyOnce(t, c, root, core, "/data/"+name+"/core"); reasonOf(err) != "refused" {
				t.Errorf("copy below %s = %v, want the reason refused", name, err)
			}
		}
		if b, _ := os.ReadFile(filepath.Join(data, "file")); !bytes.Equal(b, []byte("mine")) {
			t.Errorf("the file now has %d bytes", len(b))
		}
		if names := list(t, data); len(names) != 4 {
			t.Errorf("remaining files: %v", names)
		}
	}
}

func TestP10_DirectoryReplacedByLinkIsNotFollowed(t *testing.T) {
	c := newCopier(t)
	c.sync = func(*os.File) error { return nil }
	path, root := container(t)
	// Use the credentials of root, so that only the lookup of names restricts access.
	must(t, os.Chmod(filepath.Join(path, "data"), 0o777))
	outside := t.TempDir()
	must(t, os.Chmod(outside, 0o777))
	must(t, os.Mkdir(filepath.Join(outside, "sub"), 0o777))
	must(t, os.Chmod(filepath.Join(outside, "sub"), 0o777))
	must(t, os.MkdirAll(filepath.Join(path, "data/a/sub"), 0o777))
	must(t, os.Chmod(filepath.Join(path, "data/a"), 0o777))
	must(t, os.Chmod(filepath.Join(path, "data/a/sub"), 0o777))
	must(t, os.Symlink(outside, filepath.Join(path, "data/b")))
	small, err := os.CreateTemp(t.TempDir(), "core")
	must(t, err)
	defer small.Close()
	_, err = small.WriteString("core")
	must(t, err)

	var stop atomic.Bool
	var wg sync.WaitGroup
	wg.Go(func() {
		a := filepath.Join(path, "data/a")
		b := filepath.Join(path, "data/b")
		for !stop.Load() {
			if err := unix.Renameat2(unix.AT_FDCWD, a, unix.AT_FDCWD, b, unix.RENAME_EXCHANGE); err != nil {
				t.Error(err)
				return
			}
		}
	})
	copied := 0
	refused := 0
	for i := 0; i < 1000 || (copied == 0 || refused == 0) && i < 50_000; i++ {
		c.tmpfile = i%2 == 0
		switch _, err := copyAs(t, c, root, small, fmt.Sprintf("/data/a/sub/core-%d", i), osthread.Credentials{}); {
		case err == nil:
			copied++
		case reasonOf(err) == "refused":
			refused++
		default:
			t.Fatalf("copy = %v, want success or the reason refused", err)
		}
	}
	stop.Store(true)
	wg.Wait()
	if copied == 0 || refused == 0 {
		t.Errorf("the test did not cause a race: %d copied, %d refused", copied, refused)
	}
	if escaped := append(list(t, outside), list(t, filepath.Join(outside, "sub"))...); len(escaped) != 1 {
		t.Errorf("%d copies were written outside of the container", len(escaped)-1)
	}
	t.Logf("%d copied, %d refused", copied, refused)
}

// inMountNamespace calls f in a new mount namespace. Other threads can use descriptors that f
// opens.
func inMountNamespace(t *testing.T, f func()) {
	t.Helper()
	var err error
	osthread.Run(func() {
		err = unix.Unshare(unix.CLONE_NEWNS)
		if err == nil {
			err = unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, "")
		}
		if err == nil {
			f()
		}
	})
	must(t, err)
}

func TestP10_ContainerMountsAreRespected(t *testing.T) {
	c := newCopier(t)
	c.allowMemory = false
	path, _ := container(t)
	core, _ := createCore(t)
	volume := t.TempDir()
	must(t, os.Chmod(volume, 0o777))
	for _, dir := range []string{"proc1", "sys1", "tmp", "readonly", "volume"} {
		must(t, os.Mkdir(filepath.Join(path, dir), 0o777))
	}
	at := func(name string) string { return filepath.Join(path, name) }
	var root *os.File
	inMountNamespace(t, func() {
		for _, err := range []error{
			unix.Mount("proc", at("proc1"), "proc", 0, ""),
			unix.Mount("sysfs", at("sys1"), "sysfs", 0, ""),
			unix.Mount("tmpfs", at("tmp"), "tmpfs", 0, "mode=777,size=64m"),
			unix.Mount(volume, at("readonly"), "", unix.MS_BIND, ""),
			unix.Mount("", at("readonly"), "", unix.MS_REMOUNT|unix.MS_BIND|unix.MS_RDONLY, ""),
			unix.Mount(volume, at("volume"), "", unix.MS_BIND, ""),
		} {
			if err != nil {
				t.Error(err)
			}
		}
		root = openRoot(t, path)
		for _, pattern := range []string{"/proc1/core", "/proc1/self/core", "/sys1/core", "/tmp/core"} {
			if _, err := copyOnce(t, c, root, core, pattern); reasonOf(err) != "refused" {
				t.Errorf("copy to %s = %v, want the reason refused", pattern, err)
			}
		}
		c.allowMemory = true
		if _, err := copyOnce(t, c, root, core, "/readonly/core"); !errors.Is(err, unix.EROFS) {
			t.Errorf("a read-only volume: %v", err)
		}
		target, err := c.Prepare(t.Context(), int(root.Fd()), "/volume/core", &crash, "web-0", owner)
		if err != nil {
			t.Error(err)
			return
		}
		// When the container ends, its mounts disappear.
		if err := unix.Unmount(at("volume"), unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
		if _, err := target.Write(t.Context(), core); err != nil {
			t.Errorf("after the container ended: %v", err)
		}
		if names := list(t, volume); len(names) != 1 || names[0] != "core" {
			t.Errorf("the volume contains %v", names)
		}
		// A full volume.
		if target, err = c.Prepare(t.Context(), int(root.Fd()), "/tmp/core", &crash, "web-0", owner); err == nil {
			if err = os.WriteFile(at("tmp/fill"), make([]byte, 62<<20), 0o600); err == nil {
				_, err = target.Write(t.Context(), core)
			}
		}
		if reasonOf(err) != "no-space" {
			t.Errorf("a full volume: %v", err)
		}
	})
}

func TestP10_HangingFileSystemIsAbandoned(t *testing.T) {
	c := newCopier(t)
	path, _ := container(t)
	core, _ := createCore(t)
	dev, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		required.Missing(t, "FUSE is not available: "+err.Error())
	}
	inMountNamespace(t, func() {
		if err := unix.Mount("hang", filepath.Join(path, "data"), "fuse", 0, fmt.Sprintf("fd=%d,rootmode=40777,user_id=0,group_id=0", dev)); err != nil {
			t.Error(err)
		}
		root := openRoot(t, path)
		// No process serves the file system, so the lookup of the directory never returns.
		for range c.limits.Preparing {
			ctx, cancel := context.WithCancel(t.Context())
			before := len(c.preparing)
			go func() {
				for len(c.preparing) == before {
					runtime.Gosched()
				}
				cancel()
			}()
			if _, err := c.Prepare(ctx, int(root.Fd()), "/data/sub/core", &crash, "web-0", osthread.Credentials{}); reasonOf(err) != "hung" {
				t.Errorf("Prepare = %v, want the reason hung", err)
			}
		}
		if c.Hung() != c.limits.Preparing {
			t.Errorf("Hung returns %d", c.Hung())
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := c.Prepare(ctx, int(root.Fd()), "/other/core", &crash, "web-0", owner); reasonOf(err) != "busy" {
			t.Errorf("while all slots are in use: %v", err)
		}
		// Closing the connection ends all operations.
		if err := unix.Close(dev); err != nil {
			t.Error(err)
		}
		for c.Hung() > 0 || len(c.preparing) > 0 {
			runtime.Gosched()
		}
	})
	other, root := container(t)
	if _, err := copyOnce(t, c, root, core, "/data/core"); err != nil || len(list(t, filepath.Join(other, "data"))) != 1 {
		t.Errorf("after the file system has failed: %v", err)
	}
}
