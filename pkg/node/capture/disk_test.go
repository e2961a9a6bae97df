// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"bytes"
	"errors"
	"net"
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

func TestP17_DumpIsSuppressedWithoutFreeSpace(t *testing.T) {
	s, w := newSession(t)
	s.Config.Quota.MinFreeBytes = 1 << 60
	sent := send(w, bytes.NewReader(corefiletest.Core(4<<20, 1)))
	if o := s.copyCore(t.Context(), keep); o.Suppressed != spool.ReasonNoSpace || o.FirstByteMicros != 0 {
		t.Errorf("outcome = %+v, want suppressed with ReasonNoSpace before the first byte", o)
	}
	<-sent
	noCore(t, s.Entry)
}

func TestP17_CoreBeyondFreeSpaceIsTruncated(t *testing.T) {
	s, w := newSession(t)
	s.Config.Quota.MaxBytes = 8 << 20
	send(w, bytes.NewReader(corefiletest.Core(16<<20, 1)))
	if o := s.copyCore(t.Context(), keep); o.Truncated != spool.ReasonNoSpace || o.Size != s.Config.CutSize || o.PromisedSize != 16<<20 {
		t.Errorf("outcome = %+v, want %d bytes of 16 MiB, truncated with ReasonNoSpace", o, s.Config.CutSize)
	}
}

// mountSmall returns a file system in memory with the given limit.
func mountSmall(t *testing.T, limit string) (dir string) {
	t.Helper()
	required.Root(t, "needs root to mount a small file system")
	dir = t.TempDir()
	must(t, unix.Mount("tmpfs", dir, "tmpfs", 0, limit))
	t.Cleanup(func() { must(t, unix.Unmount(dir, unix.MNT_DETACH)) })
	return dir
}

func TestSocketIsReplacedWithoutFreeInodes(t *testing.T) {
	socket := filepath.Join(mountSmall(t, "nr_inodes=2"), "socket") // the directory needs the other one
	for range 2 {
		l, err := Listen("unixpacket", socket)
		must(t, err)
		c, err := net.Dial("unixpacket", socket)
		must(t, err)
		must(t, errors.Join(c.Close(), l.Close()))
	}
}

func TestP17_CoreIsTruncatedWhenTheDiskBecomesFull(t *testing.T) {
	dir := mountSmall(t, "size=24m")
	s, w := newSession(t)
	s.Entry = newEntry(t, dir)
	free, err := s.Entry.Spool().FreeSpace(s.Config.Quota)
	must(t, err)
	const size = 20 << 20
	// Another file uses the space after the capture has started.
	sent := make(chan struct{})
	go func() {
		defer close(sent)
		b := corefiletest.Core(size, 1)
		_, _ = w.Write(b[:1<<20])
		other, err := os.Create(filepath.Join(dir, "other"))
		if err == nil {
			_, err = other.Write(make([]byte, free.Bytes-8<<20))
			err = errors.Join(err, other.Close())
		}
		if err != nil {
			t.Error(err)
		}
		_, _ = w.Write(b[1<<20:])
		w.Close()
	}()
	o := s.copyCore(t.Context(), keep)
	<-sent
	if o.Truncated != spool.ReasonNoSpace || o.PromisedSize != size || o.Size <= 1<<20 || o.Size >= size {
		t.Errorf("outcome = %+v, want more than 1 MiB of %d bytes, truncated with ReasonNoSpace", o, size)
	}
	if got := core(t, s.Entry); int64(len(got)) != o.Size || !bytes.Equal(got, corefiletest.Core(size, 1)[:len(got)]) {
		t.Errorf("%d bytes of %d are correct", len(got), o.Size)
	}
}

// brokenFile is a file on a disk that fails all writes.
type brokenFile struct{ coreFile }

func (f brokenFile) WriteAt([]byte, int64) (int, error) { return 0, unix.EIO }

func TestWriteErrorIsNotReportedAsFullDisk(t *testing.T) {
	for name, create := range map[string]func(*spool.Writer) (coreFile, error){
		"create fails": func(*spool.Writer) (coreFile, error) { return nil, unix.EIO },
		"write fails": func(e *spool.Writer) (coreFile, error) {
			f, err := e.Create(spool.CoreFile)
			return brokenFile{f}, err
		},
	} {
		s, w := newSession(t)
		send(w, bytes.NewReader(corefiletest.Core(4<<20, 1)))
		transfer := newTransfer(s, keep)
		transfer.create = func() (coreFile, error) { return create(s.Entry) }
		transfer.run(t.Context())
		transfer.release()
		if o := transfer.outcome; o.Suppressed != spool.ReasonWriteError || o.Error == "" {
			t.Errorf("%s: outcome = %+v, want suppressed with ReasonWriteError and an error", name, o)
		}
	}
}

// observedFile calls a function before it is truncated.
type observedFile struct {
	coreFile
	truncating func()
}

func (f observedFile) Truncate(size int64) error {
	f.truncating()
	return f.coreFile.Truncate(size)
}

// On XFS, the process would be held until its core is on the disk.
func TestCoreIsNotTruncatedWhileTheProcessIsHeld(t *testing.T) {
	for _, zeros := range []int{0, 1 << 20} {
		s, w := newSession(t)
		b := corefiletest.Core(4<<20, 1)
		clear(b[len(b)-zeros:])
		send(w, bytes.NewReader(b))
		held := true
		s.Stream = observedStream{s.Stream, func() { held = false }}
		transfer := newTransfer(s, keep)
		transfer.create = func() (coreFile, error) {
			f, err := s.Entry.Create(spool.CoreFile)
			return observedFile{f, func() {
				if held {
					t.Errorf("ftruncate is called for a core that ends in %d zeros before the release, want it afterwards", zeros)
				}
			}}, err
		}
		transfer.run(t.Context())
		if !bytes.Equal(core(t, s.Entry), b) {
			t.Errorf("the core that ends in %d zeros differs from the stream", zeros)
		}
	}
}
