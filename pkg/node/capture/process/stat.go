// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"bytes"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/procfs"
)

// maxStatFile is the maximum size of /proc/<pid>/stat in bytes.
const maxStatFile = 4096

// startTime returns field 22 of /proc/<pid>/stat.
func startTime(stat []byte) (uint64, error) { return statField(stat, 22) }

// statField returns a field of /proc/<pid>/stat by its number in proc_pid_stat(5). It counts from
// the last parenthesis, because the process controls the name before it.
func statField(stat []byte, number int) (uint64, error) {
	const state = 3
	fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:])
	if len(fields) <= number-state {
		return 0, fmt.Errorf("/proc/<pid>/stat has only %d fields after the name: at least %d are expected",
			len(fields), number-state+1)
	}
	return strconv.ParseUint(string(fields[number-state]), 10, 64)
}

// clockTick is USER_HZ, which is 100 on all architectures that Go supports.
const clockTick = time.Second / 100

// startedAt converts a start time from clock ticks since boot.
func startedAt(ticks uint64) time.Time {
	var boot unix.Timespec
	if unix.ClockGettime(unix.CLOCK_BOOTTIME, &boot) != nil {
		return time.Time{}
	}
	return time.Now().Add(time.Duration(ticks)*clockTick - time.Duration(boot.Nano()))
}

// alive contains the states of a thread that has not ended; see proc_pid_stat(5).
const alive = "RSDTtPI"

// findThread returns a thread of a process in one of the states, preferably the main thread. proc
// is a descriptor of its /proc directory.
func findThread(proc int, states string) (int, error) {
	tasks, err := procfs.Open(proc, "task")
	if err != nil {
		return 0, err
	}
	defer tasks.Close()
	for {
		names, err := tasks.Readdirnames(64) // the main thread comes first
		if err != nil {
			return 0, errors.Join(errors.New("no thread is alive"), err)
		}
		for _, name := range names {
			if tid, err := strconv.Atoi(name); err == nil && hasState(int(tasks.Fd()), name, states) {
				return tid, nil
			}
		}
	}
}

func hasState(task int, tid, states string) bool {
	status, err := procfs.ReadFile(task, tid+"/status", procfs.MaxStatusFile)
	if err != nil {
		return false
	}
	state := procfs.StatusField(status, "State")
	return len(state) > 0 && strings.Contains(states, state[0])
}
