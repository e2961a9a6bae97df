// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"bytes"
	"debug/elf"
	_ "embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
)

var (
	//go:embed testdata/late.c
	lateSource string
	//go:embed testdata/values.c
	valuesSource string
)

// withGaps is a size of reserved memory whose two gaps are just worth leaving out.
const withGaps = 130 * mib

// checkWithoutGaps checks a whole core with withGaps bytes of reserved memory at an address.
func (d *dump) checkWithoutGaps(address uint64) {
	d.t.Helper()
	if size := d.Header().PromisedSize; size > withGaps/2 {
		d.t.Errorf("the core has %d bytes, want one without its gaps", size)
	}
	d.checkThreePages(address, withGaps)
}

// checkCrashingStack checks that gdb shows the stack of the thread of memory.c that has crashed.
func (d *dump) checkCrashingStack(program string) {
	d.t.Helper()
	d.checkDebugger("gdb", program, []string{"bt"}, "crash_here", "in descend (depth=0", "in crasher")
}

// cutDump returns the dump, which must be truncated for a reason.
func (h *host) cutDump(want spool.Reason) *dump {
	h.t.Helper()
	d := h.dump()
	if o := d.outcome; o.Truncated != want || o.Size >= o.PromisedSize {
		h.t.Fatalf("the outcome is %+v, want a dump that is truncated for the reason %q", o, want)
	}
	return d
}

// The kubelet kills a process at the end of its grace period.
func TestKillDuringTheCopyLeavesTheVariablesOfTheCrash(t *testing.T) {
	program := stacktest.Compile(t, "late.c", lateSource, "-static", "-g", "-O0")
	h := newHost(t)
	v := h.startCommand(exec.Command(program, "800"))
	must(t, v.cmd.Process.Signal(unix.SIGTERM))
	h.awaitCopy(8 * mib)
	must(t, v.cmd.Process.Kill())
	h.cutDump(spool.ReasonKilled).checkDebugger("gdb", program, []string{"bt"}, "flush (order=4711)", " in main (argc=2")
}

// The pages of the other process are missing in the page tables of the crashed one.
func TestKillDuringTheCopyOfSharedMemoryLeavesTheCrashingStack(t *testing.T) {
	program := compileMemory(t)
	h := newHost(t)
	v := h.startProgram(program, "memfd", 800*mib, 0, "FULL=1")
	v.crash()
	h.awaitCopy(32 * mib)
	must(t, v.cmd.Process.Kill())
	h.cutDump(spool.ReasonKilled).checkCrashingStack(program)
}

// lldb and pystack cannot read a value that consists of several segments, and a minimal core would
// contain the small ones.
func TestValuesKeepTheirUnusedMemoryIfStacksLoseTheirs(t *testing.T) {
	program := stacktest.Compile(t, "values.c", valuesSource, "-g", "-pthread")
	h := newHost(t)
	v := h.startCommand(exec.Command(program))
	d := h.completeDump(v)
	if d.outcome.Size > 64*mib {
		t.Errorf("the core has %d bytes, want one without the 128 MiB of the stacks", d.outcome.Size)
	}
	d.checkDebugger("lldb", program, []string{"p ring"}, "head = 17", "tail = 71")
	hasBuffer := func(s corefile.Segment) bool { return s.Start <= v.addr && v.addr+5*mib <= s.Start+uint64(s.Size) }
	if !slices.ContainsFunc(d.Segments(), hasBuffer) {
		t.Errorf("no segment has the whole buffer at %#x: %+v", v.addr, d.Segments())
	}
}

// awaitLastByte waits until the core in an incoming entry has the size that its headers promise.
func (h *host) awaitLastByte() {
	h.t.Helper()
	h.eventually("corepipe has copied the core", func() bool {
		cores, _ := filepath.Glob(filepath.Join(h.spool.Path(), "incoming", "*", spool.CoreFile))
		return slices.ContainsFunc(cores, func(name string) bool {
			core, err := os.ReadFile(name)
			return err == nil && isComplete(core)
		})
	})
}

// corestack has the headers of the kernel, so it can read the stacks only in the process.
func TestCorestackThatIsSlowerThanTheCopyFindsTheStacks(t *testing.T) {
	program := compileMemory(t)
	h := newHost(t)
	h.installCorestack()
	original, copied := filepath.Join(h.dir, "original"), filepath.Join(h.dir, "copied")
	must(t, os.Rename(corestack.PathFor(filepath.Join(h.dir, corepipeName)), original))
	h.installScript(fmt.Sprintf(`until [ -e %s ]; do sleep 0.01; done; exec %s "$@"`, copied, original))
	v := h.startProgram(program, "reserved", withGaps, 0)
	v.crash()
	h.awaitLastByte()
	must(t, os.WriteFile(copied, nil, 0o600))
	d := h.dump()
	d.checkWithoutGaps(v.addr)
	checkTraceHas(t, d.entry, "crash_here", "crasher", "main")
}

// The node handler later finds the stacks in such a core.
func TestCoreWithoutGapsIsCompleteIfCorestackHangs(t *testing.T) {
	program := compileMemory(t)
	for name, end := range map[string]func(*host){
		"corepipe gives up":  func(*host) {},
		"corepipe is killed": func(h *host) { h.awaitLastByte(); h.killCorepipe(unix.SIGKILL); h.recover() },
	} {
		t.Run(name, func(t *testing.T) {
			h := newHost(t)
			h.installScript("exec sleep 1000")
			v := h.startProgram(program, "reserved", withGaps, 0)
			v.crash()
			end(h)
			v.wait()
			d := h.dump()
			if o := d.outcome; o.Truncated != "" || o.Size != o.PromisedSize || d.entry.Has(spool.TraceFile) {
				t.Errorf("the outcome is %+v, want a complete dump without a trace", o)
			}
			d.checkWithoutGaps(v.addr)
			d.checkCrashingStack(program)
		})
	}
}

func TestCorepipeThatIsKilledDuringTheCopyLeavesTheStackButNoGaps(t *testing.T) {
	program := compileMemory(t, "-static")
	h := newHost(t)
	v := h.startProgram(program, "reserved", withGaps, 800*mib)
	v.crash()
	h.awaitCopy(32 * mib)
	h.killCorepipe(unix.SIGKILL)
	v.wait()
	h.recover()
	d := h.cutDump(spool.ReasonAbandoned)
	d.checkCrashingStack(program)
	if err := d.ReadMemory(make([]byte, 8), v.addr+withGaps/4); err == nil || d.outcome.PromisedSize > 800*mib+withGaps/2 {
		t.Errorf("the core of %d bytes has a gap, want that it is left out, and missing", d.outcome.PromisedSize)
	}
}

func TestCopyInThePodIsTheCoreWithoutGaps(t *testing.T) {
	program := compileMemory(t)
	h := newHost(t)
	data := h.wantCopy("core")
	v := h.startProgram(program, "reserved", withGaps, mib)
	d := h.completeDump(v)
	d.checkWithoutGaps(v.addr)
	want, err := os.ReadFile(d.path)
	must(t, err)
	if got, err := os.ReadFile(filepath.Join(data, "core")); err != nil || !bytes.Equal(got, want) {
		t.Errorf("the copy has %d bytes, want the same %d as the dump; %v", len(got), len(want), err)
	}
}

func TestCoreWith32BitsKeepsItsGapsAndTheLayoutOfTheKernel(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		t.Skip("only amd64 runs programs of another architecture")
	}
	const address, size = 0x10000000, 100 * mib
	program := stacktest.Compile(t, "i386.c", `
char memory[100 << 20];
void _start(void) { memory[0] = 'a'; memory[sizeof memory - 1] = 'z'; *(volatile int *)0 = 1; }`,
		"-m32", "-static", "-nostdlib", "-fno-pic", fmt.Sprintf("-Wl,-Tbss=%x", address))
	command := []string{"env", "-i", "setarch", "-R", program} // with the same addresses in each run
	kernel, err := elf.Open(kerneltest.Core(t, nil, command...))
	must(t, err)
	defer kernel.Close()
	h := newHost(t)
	cmd := exec.Command(command[0], command[1:]...)
	kerneltest.StartIn(t, h.cgroup, cmd)
	kerneltest.Crash(t, cmd)
	d := h.dump()
	want := make([]byte, size)
	want[0], want[size-1] = 'a', 'z'
	d.check(address, want, "the memory of the program")
	file, err := elf.NewFile(d.file)
	must(t, err)
	same := func(a, b *elf.Prog) bool { return a.ProgHeader == b.ProgHeader }
	if file.FileHeader != kernel.FileHeader || !slices.EqualFunc(file.Progs, kernel.Progs, same) || d.outcome.Truncated != "" {
		t.Errorf("the core has %v, the segments %+v and the outcome %+v; want the whole core of the kernel", file.Class, d.Segments(), d.outcome)
	}
}
