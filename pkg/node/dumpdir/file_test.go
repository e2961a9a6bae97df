// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/upload"
)

func TestW9_FilesWithAnyNameAreRemoved(t *testing.T) {
	r, dir := openRoot(t)
	for _, name := range []string{"core\n1", "core\x1b[31m", "core\xff", "-rf", "%2e%2e", "a b/c\td/core", strings.Repeat("x", 255)} {
		write(t, filepath.Join(dir, name), []byte(name))
		f, err := r.open(name)
		must(t, err)
		if data, err := io.ReadAll(f); err != nil || string(data) != name {
			t.Errorf("content of %q = %q, %v; want its name", name, data, err)
		}
		must(t, f.Remove())
		must(t, f.Close())
		if _, err := os.Lstat(filepath.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%q was not removed: %v", name, err)
		}
	}
}

func TestW8_ChangedFileIsNotRemoved(t *testing.T) {
	for what, change := range map[string]func(t *testing.T, name string){
		"written":   func(t *testing.T, name string) { must(t, os.WriteFile(name, []byte("other"), 0)) },
		"truncated": func(t *testing.T, name string) { must(t, os.Truncate(name, 1)) },
		"renamed":   func(t *testing.T, name string) { must(t, os.Rename(name, name+"x")) },
		"linked":    func(t *testing.T, name string) { must(t, os.Link(name, name+"x")) },
		"touched":   func(t *testing.T, name string) { must(t, os.Chtimes(name, time.Unix(1, 0), time.Unix(1, 0))) },
		"written with the previous modification time": func(t *testing.T, name string) {
			st, err := os.Stat(name)
			must(t, err)
			must(t, os.WriteFile(name, []byte("other"), 0))
			must(t, os.Chtimes(name, st.ModTime(), st.ModTime()))
		},
		"replaced by a link to another file": func(t *testing.T, name string) {
			write(t, name+"y", []byte("victim"))
			must(t, os.Rename(name, name+"x"))
			must(t, os.Symlink(name+"y", name))
		},
		"replaced by another file": func(t *testing.T, name string) {
			write(t, name+"y", []byte("victim"))
			must(t, os.Rename(name+"y", name))
		},
	} {
		t.Run(what, func(t *testing.T) {
			r, dir := openRoot(t)
			name := filepath.Join(dir, "ns/pod/c/core")
			write(t, name, []byte("dump!"))
			f, err := r.open("ns/pod/c/core")
			must(t, err)
			defer f.Close()
			waitForClock(t, dir)
			change(t, name)
			before := names(t, dir)
			if err := f.Remove(); !errors.Is(err, upload.ErrChanged) {
				t.Errorf("remove: %v", err)
			}
			if err := f.quarantine(upload.QuarantineNotCore, "problem"); !errors.Is(err, upload.ErrChanged) {
				t.Errorf("quarantine: %v", err)
			}
			if after := names(t, dir); !slices.Equal(before, after) {
				t.Errorf("the files were %q, are now %q", before, after)
			}
		})
	}
}

// waitForClock waits until the coarse clock of the file system has advanced.
func waitForClock(t *testing.T, dir string) {
	t.Helper()
	var first, now unix.Stat_t
	probe := filepath.Join(t.TempDir(), "probe")
	for first.Ctim == now.Ctim {
		must(t, os.WriteFile(probe, nil, 0o600))
		must(t, unix.Stat(probe, &now))
		must(t, os.Remove(probe))
		if first.Ctim.Nano() == 0 {
			first = now
		}
	}
}

func names(t *testing.T, dir string) (list []string) {
	t.Helper()
	must(t, filepath.WalkDir(dir, func(name string, _ fs.DirEntry, err error) error {
		list = append(list, name)
		return err
	}))
	return list
}

func TestW13_DirectoryReplacedByLinkIsNotFollowed(t *testing.T) {
	r, dir := openRoot(t)
	victim := filepath.Join(dir, "victim/core")
	write(t, victim, []byte("file of another tenant"))
	write(t, filepath.Join(dir, "mine/core"), []byte("dump!"))
	f, err := r.open("mine/core")
	must(t, err)
	defer f.Close()
	must(t, os.Rename(filepath.Join(dir, "mine"), filepath.Join(dir, "moved")))
	must(t, os.Symlink("victim", filepath.Join(dir, "mine")))
	must(t, f.Remove()) // removes the opened file in the renamed directory
	if _, err := os.Stat(victim); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(filepath.Join(dir, "moved/core")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("Stat of the opened file = %v, want ErrNotExist", err)
	}
}

func TestW8_TruncationDuringReadIsDetected(t *testing.T) {
	r, dir := openRoot(t)
	write(t, filepath.Join(dir, "core"), make([]byte, 1000))
	f, err := r.open("core")
	must(t, err)
	defer f.Close()
	must(t, os.Truncate(filepath.Join(dir, "core"), 500))
	if n, err := io.Copy(io.Discard, f); n != 500 || !errors.Is(err, upload.ErrChanged) {
		t.Errorf("%d bytes, %v", n, err)
	}
}

func TestW7_ReadEndsAtOriginalSize(t *testing.T) {
	r, dir := openRoot(t)
	write(t, filepath.Join(dir, "core"), make([]byte, 1000))
	f, err := r.open("core")
	must(t, err)
	defer f.Close()
	must(t, os.Truncate(filepath.Join(dir, "core"), 5000))
	if n, err := io.Copy(io.Discard, f); n != 1000 || !errors.Is(err, upload.ErrChanged) {
		t.Errorf("%d bytes, %v", n, err)
	}
}

func TestW13_ReplacedFileIsNotRemoved(t *testing.T) {
	r, dir := openRoot(t)
	name := filepath.Join(dir, "core")
	write(t, name, []byte("dump!"))
	f, err := r.open("core")
	must(t, err)
	defer f.Close()
	must(t, os.Rename(name, name+"x"))
	write(t, name, []byte("victim"))
	must(t, unix.Fstat(int(f.file.Fd()), &f.stat)) // ignore the change time, which may be too coarse
	if err := f.Remove(); !errors.Is(err, upload.ErrChanged) {
		t.Errorf("Remove = %v, want ErrChanged", err)
	}
	if _, err := os.Stat(name); err != nil {
		t.Error(err)
	}
}
