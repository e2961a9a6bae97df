// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package capture

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/spool"
)

func TestP6_StalledDumpReleasesTheProcess(t *testing.T) {
	s, w := newSession(t)
	s.Config.StallTimeout = Duration(50 * time.Millisecond)
	_, err := w.Write(corefiletest.Core(1<<20, 1)[:10_000])
	must(t, err)
	o := s.copyCore(t.Context(), keep)
	if o.Truncated != spool.ReasonStalled || o.Size != 10_000 {
		t.Errorf("outcome = %+v, want 10000 bytes, truncated with ReasonStalled", o)
	}
	if _, err := w.Write([]byte{1}); !errors.Is(err, unix.EPIPE) {
		t.Errorf("the process was not released: %v", err)
	}
}

func TestP6_EndlessDumpReleasesTheProcessAtTheDeadline(t *testing.T) {
	s, w := newSession(t)
	s.Config.Deadline = Duration(500 * time.Millisecond)
	s.Config.MaxSize = 1 << 50
	send(w, io.MultiReader(bytes.NewReader(corefiletest.Header(1<<50)), slow{}))
	if o := s.copyCore(t.Context(), keep); o.Truncated != spool.ReasonDeadline || o.Size == 0 || o.HoldMicros < 500_000 {
		t.Errorf("outcome = %+v, want some bytes, truncated with ReasonDeadline after at least 500 ms", o)
	}
}

type slow struct{}

func (slow) Read(b []byte) (int, error) {
	time.Sleep(time.Millisecond)
	b[0] = 1
	return 1, nil
}

// hungFile is a file on a disk that does not respond until the channel is closed.
type hungFile struct{ disk chan struct{} }

func (f hungFile) WriteAt([]byte, int64) (int, error) { <-f.disk; return 0, unix.EIO }
func (f hungFile) Truncate(int64) error               { return nil }
func (f hungFile) Close() error                       { return nil }
func (f hungFile) Stat() (os.FileInfo, error)         { return nil, unix.EIO }

func TestP6_HangingDiskReleasesTheProcessAtTheDeadline(t *testing.T) {
	s, w := newSession(t)
	s.Config.Deadline = Duration(50 * time.Millisecond)
	disk := make(chan struct{})
	ended := make(chan spool.Outcome)
	go func() {
		transfer := newTransfer(s, keep)
		transfer.create = func() (coreFile, error) { return hungFile{disk}, nil }
		transfer.run(context.Background())
		ended <- transfer.outcome
	}()
	n := <-send(w, endlessCore())
	if n > 2<<20 {
		t.Errorf("%d bytes were read", n)
	}
	select { // the process was released, but the disk still hangs
	case o := <-ended:
		t.Fatalf("the capture ended with %+v, want it to wait for the disk", o)
	default:
	}
	close(disk)
	<-ended
}

func endlessCore() io.Reader {
	return io.MultiReader(bytes.NewReader(corefiletest.Header(1<<30)), ones{})
}

type ones struct{}

func (ones) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = 1
	}
	return len(b), nil
}

func TestCanceledContextReleasesTheProcess(t *testing.T) {
	s, w := newSession(t)
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		_, _ = w.Write(corefiletest.Core(4<<20, 1)[:3<<20]) // larger than a pipe, so a part has been read afterwards
		cancel()
	}()
	if o := s.copyCore(ctx, keep); o.Truncated != spool.ReasonAbandoned {
		t.Errorf("outcome = %+v, want truncated with ReasonAbandoned", o)
	}
}
