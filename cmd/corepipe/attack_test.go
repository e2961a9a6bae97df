// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"strconv"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
)

// The kernel ends the dump of a process if its cgroup is frozen.
func TestP7_FrozenProcessIsReleasedAndItsDumpIsMarked(t *testing.T) {
	h := newHost(t, func(c *capture.Config) { c.StallTimeout = capture.Duration(200 * time.Millisecond) })
	n, _ := h.nodeHandler(capture.Decision{Action: capture.Keep})
	v := h.start("random 64")
	v.crash()
	h.receive(n.requests)
	pipe, err := unix.Open(fmt.Sprintf("/proc/%d/fd/0", h.corepipePID()), unix.O_RDONLY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	must(t, err)
	h.eventually("the kernel has written the headers", func() bool { // before that, there would be no core
		n, _ := unix.IoctlGetInt(pipe, unix.TIOCINQ)
		return n >= 32<<10
	})
	must(t, unix.Close(pipe))
	h.freeze()
	close(n.proceed)
	e, m, o := h.entry()
	t.Logf("%+v", o)
	if o.Truncated == "" { // corepipe was faster than the kernel
		checkMemory(t, e, v.addr, 64)
	} else if o.Size >= o.PromisedSize || o.Truncated != spool.ReasonInterrupted {
		t.Errorf("the outcome is %+v, want an interrupted dump", o)
	}
	if !m.Verified {
		t.Errorf("the process is not verified: %+v", m)
	}
	v.wait()
}

// The kernel ignores a core limit of 0 if core_pattern is a program, but not a limit of 1.
func TestP16_OnlyCoreLimitOfOnePreventsDumps(t *testing.T) {
	for limit, want := range map[uint64]bool{0: true, 1: false} {
		t.Run(strconv.FormatUint(limit, 10), func(t *testing.T) {
			h := newHost(t)
			v := h.start("random 1")
			must(t, unix.Prlimit(v.cmd.Process.Pid, unix.RLIMIT_CORE, &unix.Rlimit{Cur: limit, Max: limit}, nil))
			v.crash()
			v.wait()
			if !want {
				h.eventually("corepipe has ended", func() bool { return h.corepipePID() == 0 })
				h.noEntry()
				return
			}
			if _, m, o := h.entry(); o.Size != o.PromisedSize || m.CoreLimit != 0 || !m.ForbidsCores {
				t.Errorf("meta = %+v, outcome = %+v; want both limits 0, and a complete core that waits for the decision", m, o)
			}
		})
	}
}
