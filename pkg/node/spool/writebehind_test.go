// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/test/required"
)

// largeCore has enough pieces that some are dropped.
const largeCore = smallCore + pieceSize

// onWait replaces the calls of syncRange that wait for the disk, until the test ends.
func onWait(t *testing.T, f func(call func() error) error) {
	t.Helper()
	original := syncRange
	t.Cleanup(func() { syncRange = original })
	syncRange = func(file *os.File, offset, size int64, flags int) error {
		call := func() error { return original(file, offset, size, flags) }
		if flags&unix.SYNC_FILE_RANGE_WAIT_AFTER == 0 {
			return call()
		}
		return f(call)
	}
}

// writeLarge writes a complete core like a capture, but does not stop its WriteBehind.
func writeLarge(t *testing.T, s *Spool) *Writer {
	t.Helper()
	w := create(t, s, meta(), nil)
	f, err := w.Create(CoreFile)
	must(t, err)
	defer f.Close()
	behind := w.WriteBehind(CoreFile, 0)
	core := corefiletest.Core(largeCore, 1)
	for size := int64(pieceSize); size <= largeCore; size += pieceSize {
		_, err := f.Write(core[size-pieceSize : size])
		must(t, err)
		behind.Advance(size, size)
	}
	return w
}

func finishLarge(w *Writer) error { return w.Finish(Outcome{Size: largeCore, PromisedSize: largeCore}) }

// killAndRecover does what follows a SIGKILL: the writer loses its lock, and what it knows.
func killAndRecover(w *Writer) error {
	closed := w.Close()
	_, err := w.spool.Recover()
	return errors.Join(closed, err)
}

func outcomeOf(t *testing.T, w *Writer) *Outcome {
	t.Helper()
	e, err := w.spool.Entry(w.Name())
	must(t, err)
	defer e.Close()
	o, err := e.Outcome()
	must(t, err)
	return o
}

func TestWriteBehindDoesNotWaitForAHangingDisk(t *testing.T) {
	waiting := make(chan struct{})
	disk := make(chan struct{})
	onWait(t, func(func() error) error {
		close(waiting) // panics if the work continues after Stop
		<-disk
		return nil
	})
	w := writeLarge(t, open(t))
	<-waiting
	for i := range int64(2 * maxWaitingPieces) {
		w.behind.Advance(largeCore+i*pieceSize, largeCore+i*pieceSize)
	}
	w.behind.Stop()
	close(disk)
	must(t, finishLarge(w))
	if o := outcomeOf(t, w); o.Truncated != "" || o.Error != "" {
		t.Errorf("outcome = %+v, want a complete core after the disk has responded", o)
	}
}

func TestCoreOfAKilledWriterIsCompleteOnlyAfterItsLastWait(t *testing.T) {
	for name, want := range map[string]Reason{"during a wait": ReasonAbandoned, "after the last wait": ""} {
		t.Run(name, func(t *testing.T) {
			waiting := make(chan struct{})
			disk := make(chan struct{})
			onWait(t, func(func() error) error {
				close(waiting)
				<-disk
				return nil
			})
			w := writeLarge(t, open(t))
			<-waiting
			w.behind.Stop()
			respond := sync.OnceFunc(func() {
				close(disk)
				must(t, w.behind.wait())
			})
			defer respond()
			if want == "" {
				respond()
			}
			must(t, killAndRecover(w))
			if o := outcomeOf(t, w); o.Truncated != want || o.Size != largeCore {
				t.Errorf("outcome = %+v, want all bytes, and %q as the reason for a truncation", o, want)
			}
		})
	}
}

func TestCoreIsCompleteWithoutSyncFileRange(t *testing.T) {
	original := syncRange
	t.Cleanup(func() { syncRange = original })
	syncRange = func(*os.File, int64, int64, int) error { return unix.ENOSYS }
	w := writeLarge(t, open(t))
	must(t, finishLarge(w))
	if o := outcomeOf(t, w); o.Truncated != "" || o.Error != "" {
		t.Errorf("outcome = %+v, want a complete core without an error", o)
	}
}

// failingDisk returns a spool on a loop device that fails the writes after its first 16 MiB, until
// repair is called. Its image is a sparse file in a tmpfs of that size.
func failingDisk(t *testing.T) (s *Spool, repair func()) {
	t.Helper()
	required.Root(t, "needs root to mount a loop device")
	required.Programs(t, "mkfs.ext4", "mount")
	memory := t.TempDir()
	dir := t.TempDir()
	must(t, unix.Mount("tmpfs", memory, "tmpfs", 0, "size=16m"))
	t.Cleanup(func() { must(t, unix.Unmount(memory, unix.MNT_DETACH)) })
	// A journal would make the file system read-only, and the error obvious.
	const script = `mkfs.ext4 -q -b4096 -O ^has_journal "$1" 256M && mount -o loop,errors=continue "$1" "$2"`
	if out, err := exec.Command("sh", "-c", script, "sh", filepath.Join(memory, "image"), dir).CombinedOutput(); err != nil {
		required.Missing(t, "needs a loop device: "+string(out))
	}
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	s, err := Open(filepath.Join(dir, "spool"))
	must(t, err)
	t.Cleanup(func() { s.Close() })
	return s, func() { must(t, unix.Mount("", memory, "", unix.MS_REMOUNT, "size=256m")) }
}

func TestErrorOfARealDiskIsNotLost(t *testing.T) {
	for name, c := range map[string]struct {
		end  func(*Writer) error
		want Reason
	}{
		"finished": {finishLarge, ReasonWriteError},
		"killed":   {killAndRecover, ReasonAbandoned},
	} {
		t.Run(name, func(t *testing.T) {
			s, repair := failingDisk(t)
			w := writeLarge(t, s)
			close(w.behind.ends) // unlike Stop, this lets it write all pieces
			received := <-w.behind.result
			w.behind.ends = nil
			if received == nil {
				t.Fatal("the disk has accepted the core, want an error")
			}
			w.behind.result <- received
			repair()
			// After the errors of the other pieces, the kernel has nothing more to report.
			_ = syncFile(w.root, CoreFile)
			if err := syncFile(w.root, CoreFile); err != nil {
				t.Fatalf("fsync = %v, want that the kernel reports each error once", err)
			}
			must(t, c.end(w))
			if o := outcomeOf(t, w); o.Truncated != c.want {
				t.Errorf("outcome = %+v after %q, want a core that is truncated for %q", o, received, c.want)
			}
		})
	}
}
