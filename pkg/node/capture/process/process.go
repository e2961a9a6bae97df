// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package process reads information about a crashed process from /proc, while the kernel holds it.
// It also reads running processes, for snapshots.
//
// The process controls much of what it contains, can delay some reads, and can be killed at any
// time. Another process can then get its ID; see Process.Verify.
package process

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/procfs"
)

// ErrGone is wrapped if the process may not be the one that crashed. Such a process was killed
// during its dump, and another process may have its PID.
var ErrGone = errors.New("the crashed process is gone")

// Process is a process that is dumping core. It is identified by open descriptors, not by its PID,
// so nothing is read from another process that gets the same PID: an open directory of /proc
// belongs to one process (proc(5); its inode refers to a struct pid), and the pidfd shows whether
// the process was still alive afterwards.
type Process struct {
	pid, tid int
	pidfd    *os.File // nil on kernels before 5.3
	proc     int      // /proc/<pid>
	thread   int      // /proc/<tid>
	root     *os.File // O_PATH, or nil
	// localRoot is true if MappedFiles has found that root is on a local file system.
	localRoot atomic.Bool
	// fromKernel is true if the kernel passed the pidfd together with the crash.
	fromKernel bool
	// running is true if the process has not crashed; see OpenRunning.
	running   bool
	crash     time.Time
	startTime uint64 // when the process was opened
	reading   sync.WaitGroup
}

// Open opens the process with an ID of the initial PID namespace. /proc must show that
// namespace.
//
// tid is the crashing thread (%I of core(5)), or 0 if it is unknown. Open then uses any live
// thread. It reads the files of a thread because those in /proc/<pid> are empty if the main thread
// has ended; see pthread_exit(3).
//
// pidfd is the descriptor of the process from the kernel (%F of core(5), or SO_PEERPIDFD). The
// Process closes it. It is nil on kernels older than 6.16 without a backport. The process is then
// verified by its start time, its state and the time of the crash in whole seconds.
func Open(pid, tid int, pidfd *os.File, crash time.Time) (*Process, error) {
	return open(&Process{pid: pid, pidfd: pidfd, fromKernel: pidfd != nil, crash: crash}, tid)
}

func open(p *Process, tid int) (*Process, error) {
	p.proc = -1
	p.thread = -1
	if p.pid <= 0 {
		p.Close()
		return nil, fmt.Errorf("%w: %d is not a process ID", ErrGone, p.pid)
	}
	if err := p.open(tid); err != nil {
		p.Close()
		return nil, fmt.Errorf("%w: process ID %d: %w", ErrGone, p.pid, err)
	}
	root, err := unix.Openat(p.thread, "root", openDir, 0)
	if err == nil {
		p.root = os.NewFile(uintptr(root), "root")
	}
	return p, nil
}

const openDir = unix.O_PATH | unix.O_DIRECTORY | unix.O_CLOEXEC

func (p *Process) open(tid int) (err error) {
	if p.proc, err = unix.Open("/proc/"+strconv.Itoa(p.pid), openDir|unix.O_NOFOLLOW, 0); err != nil {
		return err
	}
	if p.pidfd == nil {
		if fd, err := unix.PidfdOpen(p.pid, 0); err == nil {
			p.pidfd = os.NewFile(uintptr(fd), "pidfd")
		}
	}
	if tid == 0 {
		if tid, err = findThread(p.proc, alive); err != nil {
			return err
		}
	}
	p.tid = tid
	if err := p.openThread(strconv.Itoa(tid)); err != nil {
		return err
	}
	if p.startTime, err = p.readStartTime(); err != nil {
		return err
	}
	return p.Verify()
}

// openThread opens /proc/<tid>, because /proc/<pid>/task/<tid> has no map_files. If the latter
// exists before and afterwards, both belong to the same thread.
func (p *Process) openThread(tid string) error {
	task, err := unix.Openat(p.proc, "task/"+tid, openDir|unix.O_NOFOLLOW, 0)
	if err != nil {
		return err
	}
	defer unix.Close(task)
	if p.thread, err = unix.Open("/proc/"+tid, openDir|unix.O_NOFOLLOW, 0); err != nil {
		return err
	}
	_, err = procfs.ReadFile(task, "comm", 1)
	return err
}

// Close closes the descriptors, including the pidfd.
func (p *Process) Close() {
	for _, fd := range []int{p.proc, p.thread} {
		if fd >= 0 {
			unix.Close(fd)
		}
	}
	p.pidfd.Close()
	p.root.Close()
}

// Root returns an O_PATH descriptor of the root directory of the process, or nil. The Process
// closes it.
func (p *Process) Root() *os.File { return p.root }

// Thread returns a descriptor of the /proc directory from which Read reads.
func (p *Process) Thread() int { return p.thread }

func readLink(dir int, name string) (string, error) {
	var buf [4096]byte
	n, err := unix.Readlinkat(dir, name, buf[:])
	if err != nil {
		return "", err
	}
	return string(buf[:n]), nil
}

// Read returns at most limit bytes of a file in /proc/<tid>.
func (p *Process) Read(name string, limit int64) ([]byte, error) {
	return procfs.ReadFile(p.thread, name, limit)
}

// readTimeout limits the time to read information that the process can delay.
const readTimeout = time.Second

// read calls f in the background, and reports whether it has ended within readTimeout.
func (p *Process) read(f func()) bool {
	ended := make(chan struct{})
	p.reading.Go(func() { defer close(ended); f() })
	select {
	case <-ended:
		return true
	case <-time.After(readTimeout):
		return false
	}
}

// Wait blocks until all reads have ended. A program that goes on after the crash must call it after
// the process was released, and before Close. p can be nil.
func (p *Process) Wait() {
	if p != nil {
		p.reading.Wait()
	}
}
