// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package unwind_test

import (
	"testing"

	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/unwind"
)

func TestFramesOfDeepRecursionAreCountedButSkipped(t *testing.T) {
	const depth = 500_000
	program := stacktest.Compile(t, "deep.c", `
#include <pthread.h>
int leave(int n);
__attribute__((noinline)) int enter(int n) { return n ? leave(n - 1) + n : *(volatile int *)8; }
__attribute__((noinline)) int leave(int n) { volatile int all[4] = {n}; return enter(n) + all[0]; }
static void *start(void *unused) { return (void *)(long)(enter(500000) + 1); }
int main(void) {
	pthread_t thread;
	pthread_attr_t attributes;
	pthread_attr_init(&attributes);
	pthread_attr_setstacksize(&attributes, 256 << 20);
	pthread_create(&thread, &attributes, start, 0);
	return pthread_join(thread, 0);
}`, "-O1", "-fno-optimize-sibling-calls", "-static")
	core, _ := stacktest.Crash(t, program)
	p := stacktest.Open(t, core)
	all := 0
	visited := 0
	last := unwind.Frame{}
	for f := range unwind.New(p).Frames(p.Threads[0].Registers) {
		all = all + 1 + f.Skipped
		visited = visited + 1
		last = f
	}
	const others = 4 // start and the functions that call it
	if all < 2*depth+2 || all > 2*depth+1+others || visited > depth/4 || !last.Outermost {
		t.Errorf("%d frames, of which %d were visited, the last is %+v", all, visited, last)
	}
}
