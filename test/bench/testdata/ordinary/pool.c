// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Has 100 idle threads with default stacks, and a heap of 32 MiB. It prints a line, and crashes at
// its next input.
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static void *idle(void *p) { pause(); return p; }

int main(void) {
	pthread_t thread;
	for (int i = 0; i < 100; i++) pthread_create(&thread, 0, idle, 0);
	// Of eight words, one is random, and two are pointers.
	unsigned long *heap = malloc(32 << 20), x = 88172645463325252UL;
	for (long i = 0; i < 32 << 17; i++) {
		x ^= x << 13; x ^= x >> 7; x ^= x << 17;
		heap[i] = i % 8 == 0 ? x : i % 8 < 3 ? 0x7f0000000000 + (x & 0xfff0) : 0;
	}
	dprintf(1, "ready\n");
	getchar();
	*(volatile int *)heap[7] = 1;
}
