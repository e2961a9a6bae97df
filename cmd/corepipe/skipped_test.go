// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

func TestCrashThatTheKernelDropsIsCountedOnce(t *testing.T) {
	if _, err := new(logPosition).advance(); err != nil {
		required.Missing(t, err.Error())
	}
	h := newHost(t, func(c *capture.Config) { c.MaxConcurrent = 1 })
	kerneltest.Set(t, "kernel/core_pipe_limit", "1")
	n, _ := h.nodeHandler(capture.Decision{Action: capture.Keep})
	burst := func(dropped uint64) (counted uint64) {
		held := h.start("random 1")
		held.crash()
		h.receive(n.requests)
		for range dropped {
			h.crash("random 1")
		}
		n.proceed <- struct{}{}
		held.wait()
		h.eventually("corepipe has ended", func() bool { return h.corepipePID() == 0 })
		counted, err := h.spool.ResetSkipped()
		must(t, err)
		return counted
	}
	burst(0) // counts what the kernel has dropped before this test
	for _, dropped := range []uint64{2, 0} {
		if got := burst(dropped); got != dropped {
			t.Errorf("%d dropped crashes were counted, want %d", got, dropped)
		}
	}
}

func FuzzRecordOfKernelLogCountsOnce(f *testing.F) {
	f.Add([]byte("4,812,1000,-;coredump: 7(app): over core_pipe_limit, skipping core dump"))
	f.Add([]byte("4,18446744073709551615,1000,-; over core_pipe_limit"))
	f.Fuzz(func(t *testing.T, record []byte) {
		var p logPosition
		if p.pass(record); p.pass(record) {
			t.Errorf("%q counts twice, want at most once", record)
		}
	})
}

func TestNameOfAProgramIsNoDroppedCrash(t *testing.T) {
	for text, want := range map[string]bool{
		"coredump: 7(app): over core_pipe_limit, skipping core dump":                                    true,
		"Pid 7(app) over core_pipe_limit":                                                               true,
		"Pid 7([9]: segfault at 0 ip 401000 sp 7ffc0000 error 6 in ) over core_pipe_limit[401000+1000]": false,
	} {
		if got := new(logPosition).pass([]byte("4,812,1000,-;" + text)); got != want {
			t.Errorf("%q counts: %t, want %t", text, got, want)
		}
	}
}
