// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package socket

import (
	"encoding/binary"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

const coreSize = 64 << 10

// newConn returns a crash of a process that is gone. The other end of its connection acts like the
// kernel, and sends the mask of the acknowledgment to the channel.
func newConn(t *testing.T) (*Conn, <-chan uint64) {
	t.Helper()
	pidfd := -1
	cmd := exec.Command("true")
	cmd.SysProcAttr = &syscall.SysProcAttr{PidFD: &pidfd}
	must(t, cmd.Run())
	if pidfd < 0 {
		required.Missing(t, "this kernel has no pidfds")
	}
	process := os.NewFile(uintptr(pidfd), "pidfd")
	t.Cleanup(func() { process.Close() })
	fds, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_CLOEXEC, 0)
	must(t, err)
	var conns [2]*net.UnixConn
	for i, fd := range fds {
		f := os.NewFile(uintptr(fd), "socket")
		c, err := net.FileConn(f)
		f.Close()
		must(t, err)
		t.Cleanup(func() { c.Close() })
		conns[i] = c.(*net.UnixConn)
	}
	masks := make(chan uint64, 1)
	go func() {
		kernel := conns[1]
		defer kernel.Close()
		var ack [ackSize]byte
		if _, err := io.ReadFull(kernel, ack[:]); err != nil {
			return
		}
		mask := binary.NativeEndian.Uint64(ack[8:])
		masks <- mask
		kernel.Write(make([]byte, 4)) // the mark for success
		if mask&bitKernel != 0 {
			kernel.Write(corefiletest.Core(coreSize, 1))
		}
	}()
	return &Conn{
		Meta: spool.Meta{Mode: "socket", HostPID: int64(cmd.Process.Pid), UID: 1000, CrashTime: time.Now().UnixNano()}, PIDFD: process, Connected: time.Now(),
		conn: conns[0], offer: bitKernel | bitReject | bitWait, timeout: time.Minute,
	}, masks
}

func newCapturer(t *testing.T, d capture.Decision) (*Capturer, *fakeNodeHandler) {
	t.Helper()
	s, err := spool.Open(filepath.Join(t.TempDir(), "spool"))
	must(t, err)
	t.Cleanup(func() { s.Close() })
	config := capture.DefaultConfig()
	config.Spool = s.Path()
	config.Forward = "core"
	config.MinFreeInodes = 0
	h := &fakeNodeHandler{d, capture.Decision{}, make(chan *ipc.Request, 1), nil}
	return &Capturer{
		Spool: s, Config: &config, Handler: h, Namespaces: "/proc/self/ns", HostRoot: "/",
		OnForward: func() {}, OnError: func(err error) { t.Errorf("handle the crash: %v", err) },
	}, h
}

func TestCrashOfMissingProcessFollowsTheDecision(t *testing.T) {
	for name, c := range map[string]struct {
		decision capture.Decision
		mask     uint64
		want     *spool.Outcome // nil if there is no entry
	}{
		"keep":        {capture.Decision{Action: capture.Keep}, bitKernel | bitWait, &spool.Outcome{Size: coreSize, Answered: true}},
		"no response": {capture.Decision{}, bitKernel | bitWait, &spool.Outcome{Size: coreSize}},
		"drop": {
			capture.Decision{Action: capture.Drop, Reason: spool.ReasonOptedOut}, bitReject,
			&spool.Outcome{Suppressed: spool.ReasonOptedOut, Answered: true},
		},
		// Its working directory, where the previous handler would write the file, is unknown.
		"forward": {capture.Decision{Action: capture.Forward}, bitReject, nil},
	} {
		t.Run(name, func(t *testing.T) {
			capturer, h := newCapturer(t, c.decision)
			crash, masks := newConn(t)
			capturer.Handle(t.Context(), crash)
			if mask := <-masks; mask != c.mask {
				t.Errorf("sent mask %#x to the kernel, want %#x", mask, c.mask)
			}
			if ended := <-h.ended; ended.Root != nil || ended.Meta.Verified || ended.Meta.UID != 1000 {
				t.Errorf("request %+v", ended)
			}
			if c.want == nil {
				if u, err := capturer.Spool.Usage(); err != nil || u.Entries != 0 {
					t.Errorf("the spool has %d entries, %v", u.Entries, err)
				}
				return
			}
			if _, _, got := entry(t, capturer.Spool); got.Size != c.want.Size || got.Suppressed != c.want.Suppressed || got.Answered != c.want.Answered {
				t.Errorf("outcome %+v, want %+v", got, c.want)
			}
		})
	}
}

func TestP17_CrashIsRejectedIfTheSpoolIsFull(t *testing.T) {
	capturer, h := newCapturer(t, capture.Decision{Action: capture.Keep})
	w, err := capturer.Spool.Create("other")
	must(t, err)
	defer w.Close()
	capturer.Config.MaxEntries = 1
	var errs []string
	capturer.OnError = func(err error) { errs = append(errs, err.Error()) }
	crash, masks := newConn(t)
	capturer.Handle(t.Context(), crash)
	if mask := <-masks; mask != bitReject {
		t.Errorf("sent mask %#x to the kernel, want %#x", mask, bitReject)
	}
	if len(errs) != 1 || !strings.Contains(errs[0], "too little free disk space") || len(h.ended) > 0 {
		t.Errorf("errors %q, %d requests", errs, len(h.ended))
	}
}

func TestCrashAfterTheSpoolBecameUnsafeGoesToANewOne(t *testing.T) {
	capturer, _ := newCapturer(t, capture.Decision{Action: capture.Keep})
	must(t, os.Chmod(capturer.Spool.Path(), 0o777))
	crash, _ := newConn(t)
	capturer.Handle(t.Context(), crash)
	next, err := spool.Open(capturer.Spool.Path())
	must(t, err)
	defer next.Close()
	if _, m, o := entry(t, next); m.Untrusted || o.Size != coreSize || o.Answered {
		t.Errorf("the crash is %+v with %+v, want a trusted, whole core without a decision", m, o)
	}
}
