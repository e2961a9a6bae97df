// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build linux

package fetch

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

// If the disk is too small, nothing is downloaded. If it becomes full during the download, the next
// call resumes.
func TestFullDisk(t *testing.T) {
	required.Root(t, "mounting a small file system requires root")
	cmd := child(t, "full disk", "DIR="+t.TempDir())
	cmd.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNS}
	if err := cmd.Run(); err != nil {
		t.Error(err)
	}
}

// childFullDisk runs in its own mount namespace.
func childFullDisk() error {
	dir := os.Getenv("DIR")
	if err := unix.Mount("", "/", "", unix.MS_REC|unix.MS_PRIVATE, ""); err != nil {
		return err
	}
	if err := unix.Mount("none", dir, "tmpfs", 0, "size=24m"); err != nil {
		return err
	}
	root, err := os.OpenRoot(dir)
	if err != nil {
		return err
	}
	const sent, frame = 6 << 20, 256 << 10
	content := randomBytes(8<<20, 1)
	object := compress(panicTB{}, content, frame)
	s := newServer(panicTB{}, object)
	d := dumpOf(content, object, true)
	o := testOptions()
	o.Workers = 1

	filler := filepath.Join(dir, "filler")
	if err := os.WriteFile(filler, make([]byte, 20<<20), 0o600); err != nil {
		return err
	}
	_, err = File(context.Background(), s.Object(), d, root, o)
	if !errors.Is(err, ErrNoSpace) || !strings.Contains(err.Error(), " free") || s.sent.Load() > 1<<20 {
		return fmt.Errorf("full before the download: %v, %d bytes sent", err, s.sent.Load())
	}
	if err := os.Remove(filler); err != nil {
		return err
	}
	fill := sync.OnceFunc(func() { _ = os.WriteFile(filler, make([]byte, 24<<20), 0o600) })
	s.set(func() {
		s.beforeWrite = func(*http.Request) {
			if s.sent.Load() > sent {
				fill()
			}
		}
	})
	_, err = File(context.Background(), s.Object(), d, root, o)
	if !errors.Is(err, ErrNoSpace) {
		return fmt.Errorf("full during the download: %v", err)
	}
	fill() // waits until it has ended
	if err := os.Remove(filler); err != nil {
		return err
	}
	if _, err := File(context.Background(), s.Object(), d, root, o); err != nil || o.Meter.Resumed() < sent-lost(o, frame) {
		return fmt.Errorf("with free space: %v, %d bytes resumed", err, o.Meter.Resumed())
	}
	got, err := os.ReadFile(filepath.Join(dir, "x.core"))
	if err != nil || string(got) != string(content) {
		return fmt.Errorf("%d bytes, %v", len(got), err)
	}
	return nil
}

// panicTB replaces the testing.TB of test helpers in a child process.
type panicTB struct{ testing.TB }

func (panicTB) Helper()           {}
func (panicTB) Cleanup(func())    {}
func (panicTB) Fatal(args ...any) { panic(fmt.Sprint(args...)) }
