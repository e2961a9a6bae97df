// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/procfs"
)

// Verify returns an error that wraps ErrGone unless the process is still the one that crashed. If
// it returns nil, everything that was read before belongs to that process.
func (p *Process) Verify() error {
	if p.pidfd != nil {
		fd := int(p.pidfd.Fd())
		pid, err := pidOf(fd)
		if err != nil {
			return fmt.Errorf("%w: read its pidfd: %w", ErrGone, err)
		}
		if pid != p.pid {
			return fmt.Errorf("%w: its pidfd now has PID %d instead of %d", ErrGone, pid, p.pid)
		}
	}
	if p.fromKernel {
		return nil
	}
	return p.verifyByTime()
}

// verifyByTime verifies a process without a pidfd from the kernel. Another process with the same
// PID started after the crash, and it is not dumping core unless it crashed too.
func (p *Process) verifyByTime() error {
	start, err := p.readStartTime()
	if err != nil {
		return err
	}
	switch {
	case start != p.startTime:
		return fmt.Errorf("%w: its start time changed", ErrGone)
	case p.running:
	case startedAt(start).After(p.crash.Add(time.Second)):
		return fmt.Errorf("%w: its PID now belongs to a process that started after the crash", ErrGone)
	case !p.Dumping():
		return fmt.Errorf("%w: the process with its PID is not dumping core", ErrGone)
	}
	return nil
}

// pidOf returns the process ID of a pidfd, or -1 if the process was reaped. See pidfd_open(2); the
// ioctl PIDFD_GET_INFO needs Linux 6.13.
func pidOf(pidfd int) (int, error) {
	b, err := os.ReadFile("/proc/self/fdinfo/" + strconv.Itoa(pidfd))
	if err != nil {
		return -1, err
	}
	pid := procfs.StatusField(b, "Pid")
	if len(pid) != 1 {
		return -1, errors.New("the fdinfo of the pidfd has no field Pid")
	}
	return strconv.Atoi(pid[0])
}

// Dumping reports whether the process is dumping core. The field exists since Linux 4.15.
func (p *Process) Dumping() bool { return slices.Equal(p.status("CoreDumping"), []string{"1"}) }

// readStartTime returns the start time of the main thread in clock ticks since boot, even if that
// thread has ended.
func (p *Process) readStartTime() (uint64, error) {
	b, err := procfs.ReadFile(p.proc, "stat", maxStatFile)
	if err != nil {
		return 0, err
	}
	return startTime(b)
}

// AwaitEnd blocks until the process has ended, or until the timeout. Without a pidfd, it does not
// block.
func (p *Process) AwaitEnd(timeout time.Duration) {
	if p.pidfd == nil {
		return
	}
	fds := []unix.PollFd{{Fd: int32(p.pidfd.Fd()), Events: unix.POLLIN}}
	end := time.Now().Add(timeout)
	for {
		left := max(0, time.Until(end).Milliseconds())
		if _, err := unix.Poll(fds, int(left)); err != unix.EINTR {
			return
		}
	}
}
