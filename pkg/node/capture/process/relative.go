// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/linux/procfs"
	"example.io/coredump/pkg/node/spool"
)

// maxAncestors limits the processes that are read while the kernel holds a crashed one.
const maxAncestors = 128

// coreSetting is the soft RLIMIT_CORE of a process.
type coreSetting int

const (
	coresUnknown coreSetting = iota
	coresOff                 // the limit is 0
	coresOn
)

// relative describes a process or one of its ancestors.
type relative struct {
	spool.ProcessID
	parent int64
	// pids are its IDs in its PID namespaces, beginning with the outermost one. There is at least
	// one.
	pids []string
	// cgroup is /proc/<pid>/cgroup. exe is the path of the executable, or "" if it is unknown.
	cgroup, exe string
	cores       coreSetting
}

func (r *relative) onHost() bool { return len(r.pids) == 1 }

func (r *relative) runsProgramOf(other *relative) bool { return r.exe != "" && r.exe == other.exe }

// container returns the container in the cgroup, or zero if there is none.
func (r *relative) container() cgroup.ID {
	id, _ := cgroup.Parse(r.cgroup)
	return id
}

// withAncestors returns a process and its ancestors, up to the first one on the host that runs
// another executable. It ends before an ancestor that cannot be read. It also ends before one that
// is younger than its child, because that process only got the ID of the parent after its end.
func withAncestors(own relative) lineage {
	l := lineage{own}
	for child := own; len(l) <= maxAncestors; {
		parent, err := readAncestor(child.parent)
		if err != nil || parent.StartTime > child.StartTime {
			break
		}
		l = append(l, parent)
		if parent.onHost() && !parent.runsProgramOf(&own) {
			break
		}
		child = parent
	}
	return l
}

// readAncestor reads all files through one descriptor, so that they belong to the same process. Its
// main thread can have ended; see Open.
func readAncestor(pid int64) (relative, error) {
	main, err := unix.Open("/proc/"+strconv.FormatInt(pid, 10), openDir|unix.O_NOFOLLOW, 0)
	if err != nil {
		return relative{}, err
	}
	defer unix.Close(main)
	tid, err := findThread(main, alive)
	if err != nil {
		return relative{}, err
	}
	thread, err := unix.Openat(main, "task/"+strconv.Itoa(tid), openDir|unix.O_NOFOLLOW, 0)
	if err != nil {
		return relative{}, err
	}
	defer unix.Close(thread)
	return readRelative(pid, main, thread)
}

// readRelative reads a process from the directories in /proc of its main thread and of any thread.
func readRelative(pid int64, main, thread int) (relative, error) {
	stat, err1 := procfs.ReadFile(main, "stat", maxStatFile)
	start, err2 := startTime(stat)
	status, err3 := procfs.ReadFile(thread, "status", procfs.MaxStatusFile)
	parent, err4 := strconv.ParseInt(strings.Join(procfs.StatusField(status, "PPid"), ""), 10, 64)
	groups, err5 := procfs.ReadFile(thread, "cgroup", 8<<10)
	if err := cmp.Or(err1, err2, err3, err4, err5); err != nil {
		return relative{}, fmt.Errorf("read process %d: %w", pid, err)
	}
	r := relative{
		HostPID: pid, StartTime: start, parent: parent, pids: procfs.StatusField(status, "NStgid"), cgroup: string(groups),
	}
	if len(r.pids) == 0 { // the kernel has no PID namespaces
		r.pids = []string{strconv.FormatInt(pid, 10)}
	}
	exe, _ := readLink(thread, "exe")
	r.exe = strings.TrimSuffix(exe, " (deleted)") // a program can be replaced while it runs
	limits, _ := procfs.ReadFile(thread, "limits", procfs.MaxLimitsFile)
	if soft, known := procfs.SoftLimit(limits, procfs.CoreLimit); soft > 0 {
		r.cores = coresOn
	} else if known {
		r.cores = coresOff
	}
	return r, nil
}
