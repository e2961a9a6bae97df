// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"path/filepath"
	"strconv"
	"syscall"
	"time"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/cluster"
)

// program is the compiled testdata/process.c.
const program = dir + "/process"

// fate describes whether corepipe was killed during a crash.
type fate string

const (
	undisturbed fate = "corepipe was not killed"
	killedEarly fate = "corepipe was killed before it had an entry"
	killedLate  fate = "corepipe was killed after it had created the entry"
)

// crash is a crash that the soak has caused.
type crash struct {
	memory
	number uint64
	pod    string
	pid    int
	// from and to contain the time that the kernel reports, in seconds of Unix time. These ranges
	// do not overlap within a pod, so the time identifies a repeat.
	from, to int64
	fate     fate
	// lackedSpace is true if the spool was full during the faults. A direct upload can then fail.
	lackedSpace bool
}

func (c *crash) String() string {
	return fmt.Sprintf("crash %d (pod %s, PID %d, %s, %d KiB, %s)",
		c.number, c.pod, c.pid, time.Unix(c.from, 0).UTC().Format(time.TimeOnly), c.size>>10, c.fate)
}

// clockLag exceeds the time by which the coarse clock of the kernel is late; see clock_getres(2).
const clockLag = 100 * time.Millisecond

// crash crashes a process in a container. victim is the program that it tries to kill meanwhile, or
// empty.
func (s *soak) crash(ctx context.Context, random *rand.Rand, in *cluster.Container, pod, victim string) (*crash, error) {
	ctx, cancel := bounded(ctx)
	defer cancel()
	c := &crash{memory: newMemory(random), number: s.crashes.Add(1), pod: pod, fate: undisturbed}
	cmd := exec.CommandContext(ctx, program, strconv.Itoa(address), strconv.Itoa(c.size), strconv.Itoa(c.reserved))
	cmd.Dir = dir
	cmd.Stdin = bytes.NewReader(c.content())
	cmd.SysProcAttr = in.Attributes()
	changes := s.spaceChanges.Load()
	c.from = time.Now().Add(-clockLag).Unix()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	c.pid = cmd.Process.Pid
	held, released := context.WithCancel(context.Background())
	go func() {
		_ = cmd.Wait() // the status is checked below
		released()
	}()
	switch victim {
	case corepipe:
		c.fate = s.killCorepipe(held, random, c.pid)
	case corestack:
		s.killSoon(held, random, func() {}, corestack)
	}
	<-held.Done()
	c.to = time.Now().Unix()
	c.lackedSpace = changes%2 == 1 || s.spaceChanges.Load() != changes
	if status := cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGSEGV {
		return nil, fmt.Errorf("%s ended with %v, want SIGSEGV within %s", c, cmd.ProcessState, *waitTimeout)
	}
	return c, nil
}

// killCorepipe tries to kill the corepipe of a crash. Its first argument is the PID; see
// capture.Specifiers. held ends with the process.
func (s *soak) killCorepipe(held context.Context, random *rand.Rand, pid int) fate {
	result := killedEarly
	look := func() {
		entries, _ := filepath.Glob(fmt.Sprintf("%s/incoming/[0-9]*-%d-*/%s", spoolDir, pid, spool.MetaFile))
		if len(entries) > 0 || held.Err() != nil { // corepipe releases the process even later
			result = killedLate
		}
	}
	if !s.killSoon(held, random, look, corepipe, strconv.Itoa(pid)) {
		return undisturbed
	}
	return result
}
