// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"fmt"
	"os"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/stacktrace/minimalcore"
	"example.io/coredump/test/kerneltest"
)

// smallSpool has space for the memory that the programs use, but not for what they reserve.
func smallSpool(c *capture.Config) { c.MaxBytes = gib }

func TestReservedMemoryNeedsNoSpaceAndReadsAsZeros(t *testing.T) {
	const size = 100 * gib
	program := compileMemory(t)
	h := newHost(t, smallSpool)
	h.installCorestack()
	v := h.startProgram(program, "reserved", size, 0)
	d := h.completeDump(v)
	if d.outcome.Size > 64*mib {
		t.Errorf("the core has %d bytes, want at most 64 MiB", d.outcome.Size)
	}
	d.checkThreePages(v.addr, size)
	checkTraceHas(t, d.entry, "crash_here", "crasher")

	middle := v.addr + size/2
	words := fmt.Sprintf("x/2gx %#x", middle-8)
	gap := fmt.Sprintf("x/1gx %#x", middle+gib)
	want := fmt.Sprintf("0x%016x", middle)
	d.checkDebugger("gdb", program, []string{"thread apply all bt", words, gap}, "crash_here", "waiter", "main",
		"0x0000000000000000\t"+want, fmt.Sprintf("%#x:\t0x0000000000000000", middle+gib))
	d.checkDebugger("lldb", program, []string{"bt all", words, gap}, "crash_here", "waiter", "main",
		"0x0000000000000000 "+want, fmt.Sprintf("%#x: 0x0000000000000000", middle+gib))
}

// 4,096 segments have the same zeros.
func TestMinimalCoreContainsUnusedMemoryOnce(t *testing.T) {
	program := compileMemory(t)
	h := newHost(t, smallSpool)
	d := h.completeDump(h.startProgram(program, "reserved", 100*gib, 0))
	all := minimalcore.Pages{}
	for i := range d.outcome.Size / page {
		all[i] = true
	}
	var minimal limitedBuffer
	must(t, minimalcore.Write(&minimal, d.file, d.outcome.Size, all))
	var err error
	d.Core, err = corefile.Open(bytes.NewReader(minimal), int64(len(minimal)))
	must(t, err)
	d.checkThreePages(h.last.addr, 100*gib)
}

type limitedBuffer []byte

func (l *limitedBuffer) Write(b []byte) (int, error) {
	if *l = append(*l, b...); len(*l) > 256*mib {
		return 0, fmt.Errorf("the minimal core has more than %d bytes", len(*l))
	}
	return len(b), nil
}

// The gaps are too small and too many for the program headers.
func TestScatteredMemoryNeedsOnlyTheSpaceOfItsPages(t *testing.T) {
	const size, step = 8 * gib, 512 << 10
	program := compileMemory(t)
	h := newHost(t, smallSpool)
	v := h.startProgram(program, "scattered", size, 0)
	d := h.completeDump(v)
	for at := v.addr; at < v.addr+size-step && !t.Failed(); at += 101 * step {
		d.checkFilled(at, page)
		d.checkZeros(at+page, step-page)
	}
}

func TestMemoryIsReadIfMainThreadHasEnded(t *testing.T) {
	const size = 100 * gib
	program := compileMemory(t)
	h := newHost(t, smallSpool)
	h.installCorestack()
	v := h.startProgram(program, "orphan", size, 0)
	d := h.completeDump(v)
	d.checkThreePages(v.addr, size)
	checkTraceHas(t, d.entry, "crash_here", "crasher")
}

// The kernel would allocate each page within the memory limit of the container.
func TestHolesOfSharedMemoryAreNotAllocated(t *testing.T) {
	program := compileMemory(t)
	for _, kind := range []string{"anonymous", "sysv", "memfd", "tmpfs", "private"} {
		for _, size := range []uint64{16 * mib, 128 * mib} {
			t.Run(fmt.Sprint(kind, "/", size/mib), func(t *testing.T) {
				h := newHost(t)
				v := h.startProgram(program, kind, size, 0)
				shared, err := os.Open(fmt.Sprintf("/proc/%d/map_files/%x-%x", v.cmd.Process.Pid, v.addr, v.addr+size))
				must(t, err)
				defer shared.Close()
				h.completeDump(v).checkThreePages(v.addr, size)
				var st unix.Stat_t
				must(t, unix.Fstat(int(shared.Fd()), &st))
				if st.Blocks*512 > 3*page {
					t.Errorf("%d bytes of the shared memory are allocated, want three pages", st.Blocks*512)
				}
			})
		}
	}
}

// For such pages, the kernel would first have to send all unused memory below them.
func TestMissingHugePagesAreReadFromTheirFile(t *testing.T) {
	program := compileMemory(t)
	for kind, size := range map[string]uint64{"anonymous": 512 * mib, "reserved": 200 * gib} {
		t.Run(kind, func(t *testing.T) {
			h := newHost(t, smallSpool, func(c *capture.Config) {
				c.Deadline = capture.Duration(20 * time.Second)
				c.AnswerTimeout = c.Deadline
			})
			const setting = "vm/nr_overcommit_hugepages"
			defer kerneltest.Set(t, setting, kerneltest.Get(t, setting))
			kerneltest.Set(t, setting, "16")
			v := h.startProgram(program, kind, size, 0, "HUGETLB=1")
			d := h.completeDump(v)
			d.checkThreePages(v.addr, size)
			d.checkDebugger("gdb", program, []string{"bt", "p *(long *)huge", "p *(long *)(huge + (2 << 20))", "p huge[7 << 20] + 1"},
				"crash_here", "$1 = 0", "$2 = 42", "$3 = 1")
		})
	}
}

func TestP24_ProtectionKeysApplyToCoresOfAllSizes(t *testing.T) {
	if !hasProtectionKeys() {
		t.Skip("NOT TESTED: the processor has no protection keys; make test-unit-vm emulates them")
	}
	testProtectionKeys(t)
}

func hasProtectionKeys() bool {
	cpu, _ := os.ReadFile("/proc/cpuinfo")
	return bytes.Contains(cpu, []byte(" ospke"))
}

func testProtectionKeys(t *testing.T) {
	program := compileMemory(t)
	for _, heap := range []uint64{0, 80 * mib} {
		t.Run(fmt.Sprint(heap/mib), func(t *testing.T) {
			h := newHost(t)
			v := h.startProgram(program, "keys", 2*mib, heap)
			d := h.completeDump(v)
			d.checkZeros(v.addr, mib)
			d.checkFilled(v.addr+mib, mib)
		})
	}
}

// All workers of a server can crash at the same time.
func TestEachConcurrentCaptureCanReadTheMemory(t *testing.T) {
	program := compileMemory(t)
	h := newHost(t, smallSpool)
	for range h.config.MaxConcurrent - 1 {
		release, free, err := h.spool.StepSlot("memory", h.config.MaxConcurrent)
		if !free {
			t.Fatalf("no slot is free: %v", err)
		}
		defer release()
	}
	v := h.startProgram(program, "reserved", 4*gib, 0)
	h.completeDump(v).checkThreePages(v.addr, 4*gib)
}
