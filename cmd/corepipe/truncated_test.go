// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/linux/osthread"
	"example.io/coredump/pkg/node/spool"
)

// slowCopy is a size in bytes whose copy takes seconds, if the pages are present.
const slowCopy = 8 * gib

// awaitCopy waits until corepipe has written more than size bytes of a core.
func (h *host) awaitCopy(size int64) {
	h.t.Helper()
	h.eventually("corepipe copies the memory", func() bool {
		cores, err := filepath.Glob(filepath.Join(h.spool.Path(), "*", "*", spool.CoreFile))
		must(h.t, err)
		if len(cores) == 0 {
			return false
		}
		st, err := os.Stat(cores[0])
		return err == nil && st.Size() > size
	})
}

// The kernel also ends a dump without SIGKILL. The memory of the process is then gone, not zero.
func TestP18_DumpThatEndsDuringTheCopyIsMarkedWithItsReason(t *testing.T) {
	program := compileMemory(t, "-static") // a missing page of a library would end the copy, too
	for name, c := range map[string]struct {
		end  func(h *host, v *victim)
		want spool.Reason
	}{
		"SIGKILL":  {func(h *host, v *victim) { must(h.t, v.cmd.Process.Kill()) }, spool.ReasonKilled},
		"freezer":  {func(h *host, _ *victim) { h.freeze() }, spool.ReasonInterrupted},
		"debugger": {func(h *host, v *victim) { h.attach(v) }, spool.ReasonInterrupted},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t, func(c *capture.Config) { c.MaxBytes = 0 })
			v := h.startProgram(program, "zeros", slowCopy, 0)
			v.crash()
			h.awaitCopy(mib)
			c.end(h, v)
			d := h.cutDump(c.want)
			last := make([]byte, page)
			if err := d.ReadMemory(last, v.addr+slowCopy-page); err == nil {
				t.Errorf("the last page begins with %x, want an error", last[:16])
			}
		})
	}
}

// Some kernels end the dump. Linux 7.3 completes it.
func TestP18_DumpIsMarkedOrHasItsContentAfterIOUringCompletes(t *testing.T) {
	const size = 2 * gib
	program := compileMemory(t, "-static")
	h := newHost(t)
	v := h.startProgram(program, "zeros", size, 0)
	v.crash()
	h.awaitCopy(mib)
	v.crash() // completes the request
	d := h.dump()
	if o := d.outcome; o.Truncated == "" {
		d.checkFilled(v.addr+size-page, page)
	} else if o.Truncated != spool.ReasonInterrupted || o.Size >= o.PromisedSize {
		t.Errorf("the outcome is %+v, want an interrupted dump", o)
	}
}

// attach attaches to all threads of a victim as a debugger does, until the test ends.
func (h *host) attach(v *victim) {
	h.t.Helper()
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", v.cmd.Process.Pid))
	must(h.t, err)
	attached := make(chan struct{})
	go osthread.Run(func() { // the end of this thread detaches
		for _, thread := range threads {
			tid, _ := strconv.Atoi(filepath.Base(thread))
			_ = unix.PtraceSeize(tid) // fails for threads that have ended
			_ = unix.PtraceInterrupt(tid)
		}
		close(attached)
		<-h.t.Context().Done()
	})
	<-attached
}

func TestTruncatedCoreKeepsTheStacksOfAllThreads(t *testing.T) {
	program := compileMemory(t)
	for name, c := range map[string]struct {
		configure func(*capture.Config)
		limit     int64
		want      spool.Reason
	}{
		"size":      {func(c *capture.Config) { c.MaxSize = 80 * mib }, 64 * mib, spool.ReasonTooLarge},
		"low limit": {func(c *capture.Config) { c.MaxSize = 400 << 10 }, 400 << 10, spool.ReasonTooLarge},
		"space":     {func(c *capture.Config) { c.MaxBytes = 8 * mib }, 8 * mib, spool.ReasonNoSpace},
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t, c.configure)
			h.installCorestack()
			v := h.startProgram(program, "reserved", 4*gib, 100*mib, "DEEP=1")
			v.crash()
			d := h.dump()
			if o := d.outcome; o.Truncated != c.want || o.Size > c.limit || o.Size >= o.PromisedSize {
				t.Errorf("the outcome is %+v, want at most %d bytes for the reason %q", o, c.limit, c.want)
			}
			d.checkDebugger("gdb", program, []string{"thread apply all bt"}, "crash_here", "in crasher", "in waiter", "in main")
			if err := d.ReadMemory(make([]byte, 8), v.addr+gib); err == nil {
				t.Error("the core returns memory that it does not contain, want an error")
			}
		})
	}
}

// A killed corepipe must not leave a cut core that counts as complete.
func TestCutCoreIsMarkedWithoutItsOutcome(t *testing.T) {
	program := compileMemory(t)
	h := newHost(t, func(c *capture.Config) { c.MaxSize = mib })
	h.startProgram(program, "reserved", 4*mib, 4*mib).crash()
	d := h.dump()
	h.eventually("corepipe has ended", func() bool { return h.corepipePID() == 0 })
	ready := filepath.Dir(d.path)
	must(t, os.Remove(filepath.Join(ready, spool.OutcomeFile)))
	must(t, os.Rename(ready, filepath.Join(h.spool.Path(), "incoming", filepath.Base(ready))))
	h.recover()
	if _, _, o := h.entry(); o.Truncated != spool.ReasonAbandoned || o.PromisedSize != d.outcome.PromisedSize {
		t.Errorf("the outcome is %+v, want a truncated dump of %d bytes", o, d.outcome.PromisedSize)
	}
}
