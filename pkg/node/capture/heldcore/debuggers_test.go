// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package heldcore_test

import (
	"math"
	"os/exec"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

// arenaSource is a program with a thread that loads a library, and then fills its arena of malloc.
// The arena has the entry of that library in the list of the dynamic linker.
const arenaSource = `
#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static volatile int ready;

static void *worker(void *unused)
{
	dlopen("libm.so.6", RTLD_NOW);
	for (int i = 0; i < 400; i++)
		memset(malloc(60000), 1, 60000);
	for (ready = 1;;)
		pause();
}

int main(void)
{
	memset(malloc(260 << 20), 7, 260 << 20);
	pthread_create(&(pthread_t){0}, 0, worker, 0);
	while (!ready)
		usleep(10000);
	return *(volatile int *)0;
}`

// elfutils reads beyond the end of a segment.
func TestSegmentsThatTouchStayTogetherForElfutils(t *testing.T) {
	required.Programs(t, "eu-unstrip")
	program := stacktest.Compile(t, "arena.c", arenaSource, "-g", "-pthread")
	h := kerneltest.HoldCrashes(t)(nil, program)
	core := openHeld(t, h)
	file := write(t, core, core.Whole(math.MaxInt64))
	h.Finish()
	segments := parse(t, file).Segments()
	for i, s := range segments[1:] {
		if before := segments[i]; before.Start+uint64(before.Size) == s.Start && before.Offset+before.Size != s.Offset {
			t.Errorf("the segments %+v and %+v touch only in the memory", before, s)
		}
	}
	modules := func(core string) string { return stacktest.Run(t, "eu-unstrip", "-n", "--core", core) }
	if got, want := modules(file.Name()), modules(h.Core.Name()); got != want || !strings.Contains(got, "libm.so.6") {
		t.Errorf("eu-unstrip prints\n%s\nwant libm.so.6, and the same as for the core of the kernel:\n%s", got, want)
	}
}

// The heap has about 270 MiB in more than 1,000 mappings that are smaller than a stack.
func TestBeginningOfACoreOfNodeJSHasAllStacksAndLibraries(t *testing.T) {
	required.Programs(t, "node", "gdb")
	node, err := exec.LookPath("node")
	must(t, err)
	h := kerneltest.HoldCrashes(t)(nil, node, "-e",
		"const keep = []; for (let i = 0; i < 34000; i++) keep.push(new Array(1000).fill(i)); process.abort()")
	core := openHeld(t, h)
	layout := core.Whole(math.MaxInt64)
	if layout.Head == nil || layout.Size < 256*mib {
		t.Fatalf("the core has %d bytes and the head %v, want a large one with its own head", layout.Size, layout.Head)
	}
	layout.End = 64 * mib
	file := write(t, core, layout)
	h.Finish()
	show := func(core string) string {
		out := stacktest.Run(t, "gdb", "-nx", "-batch", "-ex", "echo stacks:",
			"-ex", "thread apply all bt", "-ex", "info sharedlibrary", node, core)
		_, out, _ = strings.Cut(out, "stacks:") // after the warnings
		return out
	}
	if got, want := show(file.Name()), show(h.Core.Name()); got != want || !strings.Contains(got, "libc.so") || !strings.Contains(got, "uv_") {
		t.Errorf("gdb prints\n%s\nwant libc, libuv, and the same as for the core of the kernel:\n%s", got, want)
	}
}
