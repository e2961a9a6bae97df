// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/procfs"
	"example.io/coredump/pkg/node/spool"
)

// Describe adds the information of /proc to m. It does not change what m contains from the kernel.
// Values that cannot be read stay empty. Describe returns an error that wraps ErrGone if the values
// may belong to another process. Verified must then stay false.
func (p *Process) Describe(m *spool.Meta) error {
	if m.Comm == "" {
		comm, _ := p.Read("comm", 64)
		m.Comm = strings.TrimSuffix(string(comm), "\n")
	}
	p.describeCoreLimits(m)
	m.StartTime, _ = p.readStartTime()
	m.Parent = p.parent()
	m.Exe, _ = p.link("exe")
	m.Exe = strings.TrimSuffix(m.Exe, " (deleted)") // a program can be replaced while it runs
	cgroup, err := p.Read("cgroup", 8<<10)
	m.Cgroup = string(cgroup)
	if m.PID == 0 {
		m.PID = p.NamespacePID()
	}
	if m.PID > 1 {
		m.Entered = hasEntered(strconv.Itoa(p.pid))
		m.Terminal = m.Entered && p.hasTerminal()
	}
	if err := p.Verify(); err != nil {
		return err
	}
	if err != nil || m.StartTime == 0 {
		return fmt.Errorf("%w: its cgroup or start time cannot be read", ErrGone)
	}
	return nil
}

// parent returns the parent of the process, or zero if it is unknown.
func (p *Process) parent() spool.ProcessID {
	id := strings.Join(p.status("PPid"), "")
	pid, err1 := strconv.ParseInt(id, 10, 64)
	stat, err2 := os.ReadFile("/proc/" + id + "/stat")
	start, err3 := startTime(stat)
	if errors.Join(err1, err2, err3) != nil {
		return spool.ProcessID{}
	}
	return spool.ProcessID{HostPID: pid, StartTime: start}
}

// maxAncestors limits the processes that hasEntered examines.
const maxAncestors = 32

// hasEntered reports whether a process in a PID namespace descends from one that has entered it.
// The runtime starts both that one and the first process from outside, and from another cgroup. It
// reports false if an ancestor cannot be read.
func hasEntered(pid string) bool {
	var ids []string // of the last process, in each of its PID namespaces
	var cgroup []byte
	for range maxAncestors {
		status, err1 := procfs.ReadFile(unix.AT_FDCWD, "/proc/"+pid+"/status", procfs.MaxStatusFile)
		own, err2 := procfs.ReadFile(unix.AT_FDCWD, "/proc/"+pid+"/cgroup", 8<<10)
		current := procfs.StatusField(status, "NStgid")
		if err1 != nil || err2 != nil || len(current) == 0 {
			return false
		}
		if len(current) < len(ids) && !bytes.Equal(own, cgroup) {
			return ids[len(ids)-1] != "1"
		}
		if len(current) == 1 { // in the initial namespace
			return false
		}
		ids = current
		cgroup = own
		pid = strings.Join(procfs.StatusField(status, "PPid"), "")
	}
	return false
}

// hasTerminal reports whether the process has a controlling terminal.
func (p *Process) hasTerminal() bool {
	const terminal = 7 // tty_nr
	stat, _ := p.Read("stat", 4<<10)
	number, err := statField(stat, terminal)
	return err == nil && number != 0
}

// NamespacePID returns the ID of the process in its own PID namespace, or 0 if it is unknown. It is
// the last number of NStgid in /proc/<pid>/status.
func (p *Process) NamespacePID() int64 {
	ids := p.status("NStgid")
	if len(ids) == 0 {
		return 0
	}
	id, _ := strconv.ParseInt(ids[len(ids)-1], 10, 64)
	return id
}

// describeCoreLimits adds the soft and the hard RLIMIT_CORE to m, if they can be read.
func (p *Process) describeCoreLimits(m *spool.Meta) {
	limits, _ := p.Read("limits", procfs.MaxLimitsFile)
	if m.CoreLimit == 0 {
		soft, _ := procfs.SoftLimit(limits, procfs.CoreLimit)
		m.CoreLimit = max(-1, int64(soft)) // unlimited is the largest unsigned number
	}
	hard, ok := procfs.HardLimit(limits, procfs.CoreLimit)
	m.ForbidsCores = ok && hard == 0
}

// status returns the values of a field in /proc/<pid>/status, or nil if it cannot be read.
func (p *Process) status(field string) []string {
	b, _ := p.Read("status", procfs.MaxStatusFile)
	return procfs.StatusField(b, field)
}
