// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// process is the process that the benchmarks dump. It is written in C, so that no runtime influences
// the measurements.
//
//	process MIB THREADS FILE
//
// It reads MIB of memory from FILE and starts waiting threads. If FILE is "", the memory cannot be
// compressed. For each line on its standard input, it prints the longest time in microseconds in
// which it could not run since the last line, and the longest one before that. With 0 threads, it
// prints its CPU time in microseconds and crashes instead.
//
// The variable RESERVED_GIB makes it map further memory, of which it uses one page. TOUCHED_MIB
// makes it use and free further memory before the crash. IDLE_SECONDS delays the crash.
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <time.h>
#include <unistd.h>

static long now(clockid_t clock)
{
	struct timespec t;
	clock_gettime(clock, &t);
	return t.tv_sec * 1000000L + t.tv_nsec / 1000;
}

static void *wait_forever(void *unused)
{
	pause();
	return unused;
}

// fill uses Marsaglia's xorshift64, which is much faster than /dev/urandom.
static void fill(volatile uint64_t *words, size_t count)
{
	for (uint64_t x = 88172645463325252; count > 0; *words++ = x, count--) {
		x ^= x << 13;
		x ^= x >> 7;
		x ^= x << 17;
	}
}

// touch uses memory and frees it. Huge pages come from the large blocks, which a hypervisor takes back.
static void touch(size_t size)
{
	char *memory = mmap(0, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	madvise(memory, size, MADV_HUGEPAGE);
	for (size_t n = 0; n < size; n += 4096)
		((volatile char *)memory)[n] = 1;
	munmap(memory, size);
}

int main(int argc, char **argv)
{
	if (argc < 4)
		return 2;
	size_t size = (size_t)atol(argv[1]) << 20;
	char *memory = malloc(size);
	if (*argv[3]) {
		int file = open(argv[3], O_RDONLY);
		for (size_t n = 0, m; n < size; n += m)
			if ((m = read(file, memory + n, size - n)) + 1 <= 1)
				return 1;
	} else {
		fill((volatile uint64_t *)memory, size / 8);
	}
	size_t reserved = getenv("RESERVED_GIB") ? (size_t)atol(getenv("RESERVED_GIB")) << 30 : 0;
	if (reserved)
		*(volatile char *)mmap(0, reserved, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0) = 1;
	int threads = atoi(argv[2]);
	if (!threads) {
		struct rlimit limit = {RLIM_INFINITY, RLIM_INFINITY};
		setrlimit(RLIMIT_CORE, &limit);
		if (getenv("TOUCHED_MIB"))
			touch((size_t)atol(getenv("TOUCHED_MIB")) << 20);
		if (getenv("IDLE_SECONDS"))
			sleep(atoi(getenv("IDLE_SECONDS")));
		usleep(200000); // until other processes are idle
		printf("%ld\n", now(CLOCK_PROCESS_CPUTIME_ID));
		fflush(stdout);
		*(volatile int *)0 = 42;
	}
	for (pthread_t t; threads > 1; threads--)
		if (pthread_create(&t, NULL, wait_forever, NULL))
			return 1;
	struct pollfd in = {.events = POLLIN};
	for (long longest = 0, earlier = 0, last = now(CLOCK_MONOTONIC);;) {
		usleep(100);
		long t = now(CLOCK_MONOTONIC);
		if (t - last > longest) {
			earlier = longest;
			longest = t - last;
		}
		last = t;
		if (poll(&in, 1, 0) > 0) {
			if (getchar() == EOF)
				return 0;
			printf("%ld %ld\n", longest, earlier);
			fflush(stdout);
			longest = 0;
		}
	}
}
