// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"io"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/kerneltest"
)

// traceHeld traces a process while the kernel holds it. The result must equal that of its core.
func traceHeld(t *testing.T, h *kerneltest.Held) *stacktrace.Report {
	t.Helper()
	return traceMemory(t, h, h.Memory)
}

func traceMemory(t *testing.T, h *kerneltest.Held, memory io.ReaderAt) *stacktrace.Report {
	t.Helper()
	r, err := tracer.Trace(stacktest.Held(t, h, memory))
	if err != nil {
		t.Fatal(err)
	}
	h.Finish()
	if want := trace(t, h.Core.Name()); !reflect.DeepEqual(r, want) {
		t.Errorf("the trace of the process differs from that of its core. It recognized the files %q, the core %q:\n%s",
			r.BuildIDs, want.BuildIDs, text.Report(r))
	}
	return r
}

// interrupted is the memory of a process that ends after a number of reads.
type interrupted struct {
	io.ReaderAt
	reads int
	end   func()
}

func (i *interrupted) ReadAt(b []byte, off int64) (int, error) {
	if i.reads--; i.reads == 0 {
		i.end()
	}
	return i.ReaderAt.ReadAt(b, off)
}

func TestTraceContinuesWithTheCoreWhenTheProcessEnds(t *testing.T) {
	hold := kerneltest.HoldCrashes(t)
	for _, reads := range []int{1, 5, 20, 60} {
		h := hold(nil, "/usr/bin/python3", "-S", "testdata/bugs.py", "load_name")
		memory := &interrupted{h.Memory, reads, h.Finish}
		if r := traceMemory(t, h, memory); memory.reads > 0 || len(r.Stacks) == 0 || !r.Complete {
			t.Errorf("%d reads are left: %+v", memory.reads, r)
		}
	}
}

// The dump of a process ends when it is killed, for example by the kubelet.
func TestTraceOfKilledProcessIsIncomplete(t *testing.T) {
	h := kerneltest.HoldCrashes(t)(nil, "/usr/bin/python3", "-S", "testdata/bugs.py", "load_name")
	var killed error
	memory := &interrupted{h.Memory, 20, func() {
		killed = unix.Kill(h.PID, unix.SIGKILL)
		h.Finish()
	}}
	r, err := tracer.Trace(stacktest.Held(t, h, memory))
	if err != nil || killed != nil {
		t.Fatalf("Trace = %v, Kill = %v; want no errors", err, killed)
	}
	if r.Complete || len(r.Stacks) == 0 || r.Crash.Signal != int32(unix.SIGSEGV) {
		t.Errorf("report = %+v, want an incomplete one with stacks and SIGSEGV", r)
	}
}

// changing is memory that other processes share and change.
type changing struct{ io.ReaderAt }

func (c changing) ReadAt(b []byte, off int64) (int, error) {
	n, err := c.ReaderAt.ReadAt(b, off)
	for i := rand.IntN(1000); i < n; i += 1 + rand.IntN(1000) {
		b[i] = byte(rand.Uint32())
	}
	return n, err
}

func TestMemoryCanChangeDuringTrace(t *testing.T) {
	program := filepath.Join(t.TempDir(), "panic")
	stacktest.Run(t, "go", "build", "-o", program, "./testdata/panic.go")
	hold := kerneltest.HoldCrashes(t)
	for _, command := range [][]string{{program}, {"/usr/bin/python3", "-S", "testdata/bugs.py", "load_name"}, {"node", "testdata/abort.js"}} {
		h := hold([]string{"GOTRACEBACK=crash"}, command...)
		for range 20 {
			if r, err := tracer.Trace(stacktest.Held(t, h, changing{h.Memory})); err != nil || len(r.Stacks) == 0 {
				t.Errorf("%v: Trace = %+v, %v; want stacks", command, r, err)
			}
		}
		h.Finish()
	}
}

func TestCrashingThreadIsFoundAmongThousands(t *testing.T) {
	program := stacktest.Compile(t, "threads.c", `
#include <pthread.h>
#include <unistd.h>
static void *wait_for_work(void *unused) { return (void *)(long)pause(); }
int main(void) {
	pthread_attr_t attributes;
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, 16 << 10);
	for (int n = 0; n < 10000; n++) {
		pthread_t thread;
		if (pthread_create(&thread, &attributes, wait_for_work, 0))
			break;
	}
	return *(volatile int *)8;
}`, "-O1", "-pthread")
	h := kerneltest.HoldCrashes(t)(nil, program)
	r := traceHeld(t, h)
	if got := crash.FormatCause(r, 1); got != "main" || r.Crash.Threads < 1000 {
		t.Errorf("%q, %d threads", got, r.Crash.Threads)
	}
}
