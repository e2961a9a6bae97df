// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package process reads information about a crashed process from /proc, while the kernel holds it.
//
// The process controls much of what it contains, can delay some reads, and can be killed at any
// time. Another process can then get its ID; see Process.Verify.
package process

import (
	"errors"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/procfs"
	"example.io/coredump/pkg/node/spool"
)

// ErrGone is wrapped if the process may not be the one that crashed. Such a process was killed
// during its dump, and another process may have its PID.
var ErrGone = errors.New("the crashed process is gone")

// Process is a process that is dumping core. It is identified by open descriptors, not by its PID,
// so nothing is read from another process that gets the same PID: an open directory of /proc
// belongs to one process (proc(5); its inode refers to a struct pid), and the pidfd shows whether
// the process was still alive afterwards.
type Process struct {
	pid    int
	pidfd  *os.File // nil on kernels before 5.3
	proc   int      // /proc/<pid>
	thread int      // /proc/<pid>/task/<tid>
	root   *os.File // O_PATH, or nil
	// fromKernel is true if the kernel passed the pidfd together with the crash.
	fromKernel bool
	crash      time.Time
	startTime  uint64 // when the process was opened
	reading    sync.WaitGroup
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
	p := &Process{pid: pid, pidfd: pidfd, proc: -1, thread: -1, fromKernel: pidfd != nil, crash: crash}
	if pid <= 0 {
		p.Close()
		return nil, fmt.Errorf("%w: %d is not a process ID", ErrGone, pid)
	}
	if err := p.open(tid); err != nil {
		p.Close()
		return nil, fmt.Errorf("%w: process ID %d: %w", ErrGone, pid, err)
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
		if tid, err = liveThread(p.proc); err != nil {
			return err
		}
	}
	if p.thread, err = unix.Openat(p.proc, "task/"+strconv.Itoa(tid), openDir|unix.O_NOFOLLOW, 0); err != nil {
		return err
	}
	if p.startTime, err = p.readStartTime(); err != nil {
		return err
	}
	return p.Verify()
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

func (p *Process) link(name string) (string, error) {
	var buf [4096]byte
	n, err := unix.Readlinkat(p.thread, name, buf[:])
	if err != nil {
		return "", err
	}
	return string(buf[:n]), nil
}

// namespacePID returns the ID of the process in its own PID namespace, or 0 if it is unknown. It is
// the last number of NStgid in /proc/<pid>/status.
func (p *Process) namespacePID() int64 {
	ids := p.status("NStgid")
	if len(ids) == 0 {
		return 0
	}
	id, _ := strconv.ParseInt(ids[len(ids)-1], 10, 64)
	return id
}

// coreLimit returns RLIMIT_CORE, or -1 for unlimited. It returns 0 if it cannot be read.
func (p *Process) coreLimit() int64 {
	limits, _ := p.Read("limits", procfs.MaxLimitsFile)
	limit, _ := procfs.SoftLimit(limits, procfs.CoreLimit)
	return max(-1, int64(limit)) // unlimited is the largest unsigned number
}

// Read returns at most limit bytes of a file in /proc/<pid>/task/<tid>.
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

// status returns the values of a field in /proc/<pid>/status, or nil if it cannot be read.
func (p *Process) status(field string) []string {
	b, _ := p.Read("status", procfs.MaxStatusFile)
	return procfs.StatusField(b, field)
}

// isSnapshot reports whether the process is the copy of a running one. corepipe traces it until it
// has ended. Another tracer can have the same name, but hides only a crash of its own pod.
func (p *Process) isSnapshot() bool {
	tracer := p.status("TracerPid")
	if len(tracer) != 1 || tracer[0] == "0" {
		return false
	}
	program, _ := os.Readlink("/proc/" + tracer[0] + "/exe")
	return strings.HasPrefix(path.Base(program), "corepipe")
}

// Describe adds the information of /proc to m. It does not change what m contains from the kernel,
// except for snapshots. Values that cannot be read stay empty. Describe returns an error that wraps
// ErrGone if the values may belong to another process. Verified must then stay false.
//
// The process of a snapshot is the copy. Some of its values, such as oom_score_adj, differ from
// those of the original; see package snapshot.
func (p *Process) Describe(m *spool.Meta) error {
	if m.Comm == "" {
		comm, _ := p.Read("comm", 64)
		m.Comm = strings.TrimSuffix(string(comm), "\n")
	}
	if m.CoreLimit == 0 {
		m.CoreLimit = p.coreLimit()
	}
	m.StartTime, _ = p.readStartTime()
	m.Exe, _ = p.link("exe")
	m.Exe = strings.TrimSuffix(m.Exe, " (deleted)") // a program can be replaced while it runs
	cgroup, err := p.Read("cgroup", 8<<10)
	m.Cgroup = string(cgroup)
	if m.PID == 0 {
		m.PID = p.namespacePID()
	}
	// The original can crash while corepipe still traces it. Signal is 0 if it is unknown.
	m.Snapshot = (m.Signal == 0 || m.Signal == int32(unix.SIGABRT)) && p.isSnapshot()
	if m.Snapshot {
		m.Signal = 0
	}
	if err := p.Verify(); err != nil {
		return err
	}
	if err != nil || m.StartTime == 0 {
		return fmt.Errorf("%w: its cgroup or start time cannot be read", ErrGone)
	}
	return nil
}
