// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

// createIgnored creates one file of each type that must not be opened. All names match the template
// core.%p. It returns the expected reasons.
func createIgnored(t *testing.T, dir string) map[string]IgnoreReason {
	t.Helper()
	outside := filepath.Join(t.TempDir(), "secret")
	write(t, outside, []byte("secret"))
	write(t, filepath.Join(dir, "other/pod/c/core.1"), []byte("file of another tenant"))
	at := func(name string) string { return filepath.Join(dir, name) }
	must(t, os.Symlink(outside, at("core.2")))
	must(t, os.Symlink("other/pod/c/core.1", at("core.3")))
	must(t, os.Symlink(t.TempDir(), at("linked")))
	must(t, os.Link(at("other/pod/c/core.1"), at("core.4")))
	must(t, unix.Mkfifo(at("core.5"), 0o666))
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM, 0)
	must(t, err)
	t.Cleanup(func() { unix.Close(fd) })
	must(t, unix.Bind(fd, &unix.SockaddrUnix{Name: at("core.6")}))
	must(t, os.Mkdir(at("core.7"), 0o755))
	reasons := map[string]IgnoreReason{
		"core.2": IgnoredSymlink, "core.3": IgnoredSymlink, "core.4": IgnoredHardLink, "other/pod/c/core.1": IgnoredHardLink,
		"core.5": IgnoredFIFO, "core.6": IgnoredSocket,
	}
	if err := unix.Mknod(at("core.8"), unix.S_IFCHR|0o666, int(unix.Mkdev(1, 5))); err == nil { // /dev/zero
		reasons["core.8"] = IgnoredDevice
	} else {
		t.Log("NOT TESTED: device nodes need root")
	}
	return reasons
}

// expectIgnored calls createIgnored, and checks that open returns the given reasons.
func expectIgnored(t *testing.T, names map[string]IgnoreReason) {
	t.Helper()
	r, dir := openRoot(t)
	reasons := createIgnored(t, dir)
	for name, want := range names {
		if want == IgnoredDevice && reasons[name] == "" {
			continue
		}
		f, err := r.open(name)
		var ignored *IgnoredError
		if !errors.As(err, &ignored) || ignored.Reason != want {
			t.Errorf("%s: %v, %v; want the reason %s", name, f, err, want)
		}
	}
}

func TestW1_LinksAreNotFollowed(t *testing.T) {
	expectIgnored(t, map[string]IgnoreReason{
		"core.2": IgnoredSymlink, "core.3": IgnoredSymlink, "linked/core.1": IgnoredSymlink,
		"other/../../core.9": IgnoredMount, // outside of the directory
	})
}

func TestW2_HardLinksAreIgnored(t *testing.T) {
	expectIgnored(t, map[string]IgnoreReason{"core.4": IgnoredHardLink, "other/pod/c/core.1": IgnoredHardLink})
}

func TestW3_FIFOsDoNotBlock(t *testing.T) {
	expectIgnored(t, map[string]IgnoreReason{"core.5": IgnoredFIFO})
}

func TestW4_DevicesAreNotOpened(t *testing.T) {
	expectIgnored(t, map[string]IgnoreReason{"core.8": IgnoredDevice})
}

func TestW5_SocketsAndDirectoriesAreNotOpened(t *testing.T) {
	expectIgnored(t, map[string]IgnoreReason{"core.6": IgnoredSocket, "core.7": IgnoredDirectory})
}

func TestMissingFileReturnsErrNotExist(t *testing.T) {
	r, dir := openRoot(t)
	createIgnored(t, dir)
	for _, name := range []string{"core.9", "no/such/dir/core.9", "core.4/core.9"} {
		if _, err := r.open(name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("Open(%s) = %v, want ErrNotExist", name, err)
		}
	}
}

func mountTmpfs(t *testing.T, dir string) {
	t.Helper()
	must(t, os.Mkdir(dir, 0o755))
	required.Root(t, "needs root to mount a file system")
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, ""); err != nil {
		required.Missing(t, "mounting is not allowed here: "+err.Error())
	}
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
}
