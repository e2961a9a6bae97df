// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"debug/elf"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/pkg/node/linux/procfs"
	"example.io/coredump/pkg/node/spool"
)

// OpenRunning is like Open for a process that has not crashed. The caller must check afterwards
// that it is the intended process, for example by its cgroup.
func OpenRunning(pid int) (*Process, error) {
	return open(&Process{pid: pid, running: true}, 0)
}

// PID returns the ID of the process on the host.
func (p *Process) PID() int { return p.pid }

// DescribeRunning returns the description of a snapshot that begins now.
func (p *Process) DescribeRunning() (*spool.Meta, error) {
	m := &spool.Meta{
		HostPID: int64(p.pid), UID: p.number("Uid"), GID: p.number("Gid"), Dumpable: 1, CrashTime: time.Now().UnixNano(),
		BootID: spool.BootID(), Snapshot: true, Original: true, Verified: true,
	}
	return m, p.Describe(m)
}

// Anonymous returns the resident anonymous memory in bytes, or 0 if the process has ended.
func (p *Process) Anonymous() int64 { return max(p.number("RssAnon"), 0) << 10 }

// number returns the first number in a field of the status, or -1. The first ID is the real one.
func (p *Process) number(field string) int64 {
	if values := p.status(field); len(values) > 0 {
		if n, err := strconv.ParseInt(values[0], 10, 64); err == nil {
			return n
		}
	}
	return -1
}

// Mapping is a mapping with all that /proc/<pid>/smaps says about it.
type Mapping struct {
	heldcore.Mapping
	// Path is that of the file, or a name such as [heap].
	Path string
	// Written is true if the mapping has anonymous pages, such as changed ones of a private file.
	Written bool
	flags   string // two letters each, separated by spaces
}

// Has reports whether the mapping has a flag of VmFlags, such as "dd"; see proc_pid_smaps(5).
func (m *Mapping) Has(flag string) bool { return strings.Contains(m.flags, flag) }

// ELFFlags returns the permissions of the mapping.
func (m *Mapping) ELFFlags() (flags elf.ProgFlag) {
	if m.Has("rd") {
		flags |= elf.PF_R
	}
	if m.Has("wr") {
		flags |= elf.PF_W
	}
	if m.Has("ex") {
		flags |= elf.PF_X
	}
	return flags
}

// Mappings returns the mappings of the process, sorted by address. Some are missing if it ends
// meanwhile. Mappings blocks while they are locked.
func (p *Process) Mappings() ([]Mapping, error) {
	kinds, err := p.fileKinds()
	if err != nil {
		return nil, err
	}
	smaps, err := procfs.Open(p.thread, "smaps")
	if err != nil {
		return nil, err
	}
	defer smaps.Close()
	all, err := parseSmaps(smaps, kinds)
	if p.running && err != nil && !errors.Is(err, unix.ESRCH) { // a snapshot would lack memory
		return nil, fmt.Errorf("read mappings of the process: %w", err)
	}
	if p.running && len(all) == maxMappings {
		return nil, fmt.Errorf("the process has too many mappings: the limit is %d", maxMappings-1)
	}
	return all, nil
}

// StatMapping reports whether the file of a mapping is a regular one, and whether it has a name. It
// does not wait for a remote file system.
func (p *Process) StatMapping(m *Mapping) (regular, linked bool) {
	var st unix.Statx_t
	err := unix.Statx(p.thread, mapFile(m.Start, m.End), unix.AT_STATX_DONT_SYNC, unix.STATX_TYPE|unix.STATX_NLINK, &st)
	return err == nil && st.Mode&unix.S_IFMT == unix.S_IFREG, st.Nlink > 0
}
