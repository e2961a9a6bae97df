// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build linux

package fetch

import (
	"errors"
	"os"
	"strconv"
	"syscall"
	"testing"

	"example.io/coredump/test/required"
)

// fillWith returns a function that writes the files a and b with a content.
func fillWith(content string) func(*os.Root) error {
	return func(root *os.Root) error {
		return errors.Join(root.WriteFile("a", []byte(content), 0o600), root.WriteFile("b", []byte(content), 0o600))
	}
}

// filled returns the contents of the files of fillWith in the directory x.
func (d *testDir) filled() string {
	a, _ := d.root.ReadFile("x/a")
	b, _ := d.root.ReadFile("x/b")
	return string(a) + "," + string(b)
}

// childDirectory replaces the directory x, and kills itself at the step with the number in STEP.
func childDirectory() error {
	left, _ := strconv.Atoi(os.Getenv("STEP"))
	step := func() {
		if left--; left < 0 {
			_ = syscall.Kill(os.Getpid(), syscall.SIGKILL)
			select {}
		}
	}
	rename = func(root *os.Root, from, to string) error {
		step()
		defer step()
		return root.Rename(from, to)
	}
	root, err := os.OpenRoot(os.Getenv("DIR"))
	if err != nil {
		return err
	}
	return Directory(root, "x", func(root *os.Root) error {
		err := root.WriteFile("a", []byte("half"), 0o600)
		step()
		return errors.Join(err, fillWith("new")(root))
	})
}

func TestKilledSwapLeavesNoPartialDirectory(t *testing.T) {
	for step, want := range []string{"old,old", "old,old", ",", ",", "new,new"} {
		dir := newDir(t)
		required.NoError(t, Directory(dir.root, "x", fillWith("old")))
		err := child(t, "directory", "DIR="+dir.path, "STEP="+strconv.Itoa(step)).Run()
		if got := dir.filled(); err == nil || err.Error() != "signal: killed" || got != want {
			t.Errorf("after step %d ended with %v, the files have %q, want a kill and %q", step, err, got, want)
		}
		required.NoError(t, Directory(dir.root, "x", fillWith("next")))
		if dir.filled() != "next,next" || dir.files() != "x" {
			t.Errorf("the call after step %d left %s with %q, want only x with its own files", step, dir.files(), dir.filled())
		}
	}
}

func TestFailedOrConcurrentCallKeepsTheDirectory(t *testing.T) {
	dir := newDir(t)
	required.NoError(t, Directory(dir.root, "x", fillWith("old")))
	err := Directory(dir.root, "x", func(*os.Root) error { return Directory(dir.root, "x", fillWith("second")) })
	if !errors.Is(err, ErrBusy) || dir.filled() != "old,old" || dir.files() != "x" {
		t.Errorf("Directory returned %v and left %s with %q, want ErrBusy and only the old x", err, dir.files(), dir.filled())
	}
}

func TestDirectoryFollowsNoLinks(t *testing.T) {
	dir := newDir(t)
	required.NoError(t, Directory(dir.root, "x", fillWith("own")))
	required.NoError(t, errors.Join(dir.root.Symlink("x", "link"), dir.root.Symlink("x", "y.part")))
	if err := Directory(dir.root, "link", fillWith("new")); !errors.Is(err, ErrExists) {
		t.Errorf("Directory returned %v for a link, want ErrExists", err)
	}
	required.NoError(t, Directory(dir.root, "y", fillWith("new")))
	if got := dir.filled(); got != "own,own" {
		t.Errorf("the target of the links has %q, want its own files", got)
	}
}

func TestCreatedFileIsCompleteAndReplacesNothing(t *testing.T) {
	dir := newDir(t)
	write := func(content string, result error) error {
		return Create(dir.root, "x", func(f *os.File) error {
			_, err := f.WriteString(content)
			return errors.Join(err, result)
		})
	}
	if err := write("half", syscall.ENOSPC); !errors.Is(err, ErrNoSpace) || dir.files() != "" {
		t.Errorf("Create returned %v and left %q, want ErrNoSpace and no file", err, dir.files())
	}
	required.NoError(t, dir.root.WriteFile("x.part", []byte("of a killed call"), 0o600))
	required.NoError(t, write("first", nil))
	if err := write("second", nil); !errors.Is(err, ErrExists) {
		t.Errorf("the second Create returned %v, want ErrExists", err)
	}
	dir.wantOnly("x", []byte("first"))
}
