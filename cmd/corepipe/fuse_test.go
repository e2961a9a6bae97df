// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/kerneltest"
)

// mapSlowFile maps a file into memory, and includes the mapping in core dumps.
func mapSlowFile(name string) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	if _, err := f.Stat(); err != nil { // the kernel must know the size, because reads beyond the end do not block
		return err
	}
	if _, err := unix.Mmap(int(f.Fd()), 0, slowSize, unix.PROT_READ, unix.MAP_SHARED); err != nil {
		return err
	}
	// All kinds of mappings, see core(5).
	return os.WriteFile("/proc/self/coredump_filter", []byte("0x7f"), 0)
}

const (
	slowSize = 1 << 20
	// slowEnv contains the path of a slow file for the process that crashes.
	slowEnv = "COREPIPE_TEST_SLOW"
)

func stallsSoon(c *capture.Config) { c.StallTimeout = capture.Duration(time.Second) }

func TestP6_UnreadableMemoryEndsDumpAfterStallTimeout(t *testing.T) {
	h := newHost(t, stallsSoon)
	name := filepath.Join(h.dir, "slow.file")
	defer kerneltest.SlowFile(t, name, slowSize)()
	v := h.start("random 64", slowEnv+"="+name)
	v.crash()
	_, m, o := h.entry() // the kernel is still waiting for the memory
	if o.Truncated != spool.ReasonStalled || o.Size == 0 || o.Size >= o.PromisedSize || !m.Verified {
		t.Errorf("outcome = %+v, verified = %t; want a part of the core, truncated with ReasonStalled, and verified",
			o, m.Verified)
	}
	if !strings.Contains(o.Error, "still holds the process") {
		t.Errorf("the outcome has the error %q, want one that says that the process is still held", o.Error)
	}
	h.eventually("corepipe has ended", func() bool { return h.corepipePID() == 0 })
	// A blocked thread would still hold it.
	release, free, err := h.spool.StepSlot("memory", 1)
	must(t, err)
	if !free {
		t.Fatal("corepipe is waiting for the memory")
	}
	release()
	must(t, v.cmd.Process.Kill())
}

// crashWithSlowFile crashes memory.c with gaps and with a mapped file that blocks, and calls held.
// The process and its capture must end while the file still blocks. It is gone afterwards, because
// gdb would open it.
func (h *host) crashWithSlowFile(program string, held func()) {
	h.t.Helper()
	name := filepath.Join(h.dir, "slow.file")
	defer kerneltest.SlowFile(h.t, name, slowSize)()
	v := h.startProgram(program, "reserved", withGaps, 0, "FILE="+name)
	v.crash()
	held()
	if _, _, o := h.entry(); strings.Contains(o.Error, "still holds") {
		h.t.Fatalf("the outcome is %+v, want a released process", o)
	}
	if signal := v.wait(); signal != unix.SIGSEGV {
		h.t.Errorf("the process has ended with %v, want SIGSEGV", signal)
	}
}

// corepipe loads the pages itself, because the kernel would first write the gaps.
func TestP6_UnreadableMemoryEndsACoreWithoutGapsAfterItsStacks(t *testing.T) {
	program := compileMemory(t)
	h := newHost(t, stallsSoon)
	h.crashWithSlowFile(program, func() {})
	h.cutDump(spool.ReasonStalled).checkCrashingStack(program)
}

func TestP6_UnreadableMemoryEndsADirectUploadAfterItsStacks(t *testing.T) {
	program := compileMemory(t)
	h, upload := newFullHost(t, stallsSoon)
	var d *dump
	var n int64
	h.crashWithSlowFile(program, func() { d, n = upload().read(t) })
	size := d.Header().PromisedSize
	if _, _, o := h.entry(); n >= size || o.DirectEnded != spool.ReasonStalled {
		t.Errorf("the pipe has %d of %d bytes, and the outcome is %+v; want fewer, and ReasonStalled", n, size, o)
	}
	d.checkCrashingStack(program)
}

func TestP10_HangingFileSystemBlocksFewProcesses(t *testing.T) {
	h := newHost(t, func(c *capture.Config) { c.MaxConcurrent = 2 * podcopy.MaxPreparing }) // the pod gets half
	defer kerneltest.SlowMount(t, h.wantCopy("never/core"), unix.S_IFDIR|0o755, 0)()
	for range podcopy.MaxPreparing {
		h.start("random 1").crash()
	}
	h.eventually("corepipe has captured the dumps", func() bool {
		names, err := h.spool.Ready()
		must(t, err)
		return len(names) == podcopy.MaxPreparing && h.corepipePID() == 0
	})
	h.start("random 1").crash()
	reasons := map[string]int{}
	h.eventually("the last dump is ready", func() bool {
		names, err := h.spool.Ready()
		must(t, err)
		clear(reasons)
		for _, name := range names {
			e, err := h.spool.Entry(name)
			must(t, err)
			data, err := e.ReadFile(spool.CopyFile, podcopy.MaxResult)
			must(t, errors.Join(err, e.Close()))
			r, err := podcopy.DecodeResult(data)
			must(t, err)
			reasons[r.Reason]++
		}
		return len(names) > podcopy.MaxPreparing
	})
	if reasons[podcopy.ReasonHung] != podcopy.MaxPreparing || reasons[podcopy.ReasonBusy] != 1 {
		t.Errorf("reasons of the copies: %v, want %d hung and 1 busy", reasons, podcopy.MaxPreparing)
	}
}
