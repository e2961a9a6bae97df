// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"io"
	"os"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
)

// errShort is returned instead of the end of a pipe that lacks bytes. Such a core must not be
// stored: unlike the truncated one in the entry, it lacks the stacks.
var errShort = errors.New("the capture has ended before the last byte of the core")

// pipedCore is the core of a direct upload, which the capture writes to a pipe. It implements
// upload.Dump and upload.File for upload.Pool.Stream.
type pipedCore struct {
	// file provides the crash context. It has no core, and the owner closes its entry.
	file
	pipe *os.File
	size int64
	// started is the start of the hold.
	started time.Time
	opened  *upload.Opened
	// markStored is the result of spool.Entry.PrepareStored.
	markStored func() error

	mu   sync.Mutex // locked during Read
	read int64
}

func (c *pipedCore) ID() string        { return c.crash.Entry }
func (c *pipedCore) Path() string      { return "spool/" + c.crash.Entry }
func (c *pipedCore) Namespace() string { return c.crash.Container.Namespace }
func (*pipedCore) Release()            {}
func (*pipedCore) Close() error        { return nil }

func (c *pipedCore) Open() (*upload.Opened, error) {
	c.crash.Outcome = &spool.Outcome{PromisedSize: c.size} // instead of that of the truncated core
	c.opened = &upload.Opened{Core: describe(c.crash, c.size), File: c, Context: c.readContext}
	return c.opened, nil
}

func (c *pipedCore) Read(b []byte) (int, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	n, err := c.pipe.Read(b)
	c.read += int64(n)
	if err != io.EOF {
		return n, err
	}
	if c.read != c.size {
		return n, errShort
	}
	c.opened.Record.Spec.Process.DumpMilliseconds = time.Since(c.started).Milliseconds() + 1 // rounded up
	return n, io.EOF
}

// Remove leaves the entry to the scan, which reports the crash first.
func (c *pipedCore) Remove() error { return c.markStored() }

// isShort reports whether the capture has closed the pipe before the last byte.
func (c *pipedCore) isShort() (short bool) {
	conn, err := c.pipe.SyscallConn()
	if err != nil {
		return false
	}
	_ = conn.Control(func(fd uintptr) { // fails if the attempt has ended
		state := []unix.PollFd{{Fd: int32(fd)}}
		if _, err := unix.Poll(state, 0); err != nil || state[0].Revents&unix.POLLHUP == 0 {
			return
		}
		c.mu.Lock() // without a writer, Read does not block
		defer c.mu.Unlock()
		unread, err := unix.IoctlGetInt(int(fd), unix.TIOCINQ)
		short = err == nil && c.read+int64(unread) < c.size
	})
	return short
}
