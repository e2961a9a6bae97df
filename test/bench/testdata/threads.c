// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// threads COUNT starts threads with arguments on the heap, and crashes while they wait.
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static pthread_barrier_t started;

static void wait_for_work(const char *queue) {
	pthread_barrier_wait(&started);
	for (;;) pause();
}

static void *worker(void *number) {
	char *queue = malloc(5000);
	sprintf(queue, "queue-%ld", (long)number);
	wait_for_work(queue);
	return 0;
}

int main(int argc, char **argv) {
	long count = atol(argv[1]);
	pthread_barrier_init(&started, 0, count + 1);
	for (long i = 0; i < count; i++) {
		pthread_t thread;
		if (pthread_create(&thread, 0, worker, (void *)i)) return 1;
	}
	pthread_barrier_wait(&started);
	return *(volatile int *)0;
}
