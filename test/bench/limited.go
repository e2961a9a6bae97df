// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync/atomic"

	"example.io/coredump/test/scale"
)

// memoryCgroups returns the hierarchy with the memory controller, and the file for its limit.
func memoryCgroups() (dir, limitFile string) {
	if _, err := os.Stat(cgroupRoot + "/memory"); err == nil {
		return cgroupRoot + "/memory", "memory.limit_in_bytes"
	}
	return cgroupRoot, "memory.max"
}

// limited is a program that runs with the settings of the chart, in a cgroup with its memory limit.
type limited struct {
	cgroup string
	// peak is the largest resident set that sample has seen, in MiB. Unlike the usage of the
	// cgroup, it includes code that was in the page cache before.
	peak atomic.Int64
}

// install creates the cgroup, and a script in dir that replaces the program. The arguments of the
// script override the flags of the chart. The caller must call remove, also after an error.
func (l *limited) install(dir, program string, p scale.Program) (err error) {
	parent, limitFile := memoryCgroups()
	if l.cgroup, err = os.MkdirTemp(parent, "coredump-bench-"); err != nil {
		return fmt.Errorf("create a cgroup, which needs root: %w", err)
	}
	for _, noSwap := range []string{"memory.swappiness", "memory.swap.max"} { // each version of cgroups has one
		_ = os.WriteFile(filepath.Join(l.cgroup, noSwap), []byte("0"), 0)
	}
	script := fmt.Sprintf("#!/bin/sh -e\necho 0 >%s/cgroup.procs\nexec env AWS_EC2_METADATA_DISABLED=true %s '%s' %s \"$@\"\n",
		l.cgroup, strings.Join(p.Env, " "), program, strings.Join(p.Flags, " "))
	return errors.Join(os.WriteFile(filepath.Join(l.cgroup, limitFile), fmt.Append(nil, p.MemoryLimit), 0),
		os.WriteFile(filepath.Join(dir, filepath.Base(program)), []byte(script), 0o755))
}

// sample updates peak, if the program runs. The result of getrusage(2) after its end would include
// the memory of this process, from which it was forked.
func (l *limited) sample() {
	procs, _ := os.ReadFile(filepath.Join(l.cgroup, "cgroup.procs"))
	for field := range strings.FieldsSeq(string(procs)) {
		pid, _ := strconv.Atoi(field)
		if mib, err := peakMiB(pid); err == nil && int64(mib) > l.peak.Load() {
			l.peak.Store(int64(mib))
		}
	}
}

// remove removes the cgroup. It returns an error if the kernel has killed the program for its
// memory.
func (l *limited) remove() (err error) {
	if l.cgroup == "" {
		return nil
	}
	for _, file := range []string{"memory.oom_control", "memory.events"} {
		if events, missing := os.ReadFile(filepath.Join(l.cgroup, file)); missing == nil && !bytes.Contains(events, []byte("\noom_kill 0\n")) {
			err = errors.New("killed at its memory limit")
		}
	}
	return errors.Join(err, os.Remove(l.cgroup))
}
