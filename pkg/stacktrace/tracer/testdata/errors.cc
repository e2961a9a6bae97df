// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Crashes with the error that the first argument names. The second one selects a signal handler.
#include <exception>
#include <fcntl.h>
#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#define FUNCTION extern "C" __attribute__((noinline))

static struct order { long id, *price; } *volatile current;
static void (*volatile callback)();
static volatile long result;

FUNCTION void null() { result = *current->price; }
FUNCTION void quit() { abort(); }
FUNCTION void call() { callback(), result++; }
FUNCTION void trap() { __builtin_trap(); }
FUNCTION void divide() { result = (long)&result / result; }
FUNCTION void constant() { *(volatile char *)"text" = 0; }
FUNCTION void recurse() { if (++result) recurse(); result++; }
FUNCTION void large() { volatile char buffer[64 << 20]; buffer[0] = 1, result = buffer[0]; }
FUNCTION void *worker(void *) { return recurse(), nullptr; }
FUNCTION void thread() { pthread_t t; pthread_create(&t, 0, worker, 0), pthread_join(t, 0); }
FUNCTION void deep() { if (++result < 5000) deep(); else *(volatile char *)0x10000 = 0; result++; }
FUNCTION void rethrow() { std::rethrow_exception(std::make_exception_ptr(1)); }
FUNCTION void reload(int) { null(), result++; }
FUNCTION void request() { signal(SIGQUIT, reload), raise(SIGQUIT), result++; }
FUNCTION void expire(int) { abort(); }
FUNCTION void watchdog() { signal(SIGALRM, expire), raise(SIGALRM), result++; }

// vexp2ps belongs to AVX-512ER, which only Xeon Phi has.
FUNCTION void missing() { asm(".byte 0x62, 0xf2, 0x7d, 0x48, 0xc8, 0xc0"); }

FUNCTION void truncated() {
	int fd = open("index.db", O_RDWR | O_CREAT, 0600);
	result = *(char *)mmap(0, 4096, PROT_READ, MAP_SHARED, fd, 0);
}

// The thread has had a fault before another process sends a signal.
FUNCTION void repair(int, siginfo_t *info, void *) { mprotect(info->si_addr, 1, PROT_READ); }
FUNCTION void killed() {
	struct sigaction a = {}, old;
	a.sa_sigaction = repair, a.sa_flags = SA_SIGINFO;
	sigaction(SIGSEGV, &a, &old);
	result = *(volatile char *)mmap(0, 4096, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	sigaction(SIGSEGV, &old, 0);
	if (!fork()) kill(getppid(), SIGSEGV), _exit(0);
	for (;;) pause();
}

// The same, but the signal most likely arrives while the kernel handles a harmless page fault.
FUNCTION void paging() {
	struct sigaction a = {}, old;
	a.sa_sigaction = repair, a.sa_flags = SA_SIGINFO;
	sigaction(SIGSEGV, &a, &old);
	result = *(volatile char *)mmap(0, 4096, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	sigaction(SIGSEGV, &old, 0);
	const int size = 1 << 20;
	auto pages = (volatile char *)mmap(0, size, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (!fork()) {
		while (!pages[size / 2]) sched_yield();
		kill(getppid(), SIGSEGV), _exit(0);
	}
	for (;; madvise((void *)pages, size, MADV_DONTNEED))
		for (int i = 0; i < size; i += 4096) pages[i] = 1;
}

// As in Go, the handler of the fault sends SIGQUIT to another thread, which ends the process.
FUNCTION void pass(int) { kill(getpid(), SIGQUIT); for (;;) pause(); }
FUNCTION void *origin(void *) { return null(), nullptr; }
FUNCTION void relay() {
	struct sigaction a = {};
	a.sa_handler = expire, a.sa_flags = SA_SIGINFO;
	sigaction(SIGQUIT, &a, 0);
	a.sa_handler = pass, sigaddset(&a.sa_mask, SIGQUIT);
	sigaction(SIGSEGV, &a, 0);
	pthread_t t;
	pthread_create(&t, 0, origin, 0), pthread_join(t, 0);
}

// As in glog, the handler sends its signal to the process, and the main thread receives it.
FUNCTION void resend(int s) {
	signal(s, SIG_DFL), kill(getpid(), s);
	for (;;) pause();
}
FUNCTION void *quitter(void *) { return quit(), nullptr; }
static void resent(void *(*work)(void *)) {
	struct sigaction a = {};
	a.sa_handler = resend, a.sa_flags = SA_SIGINFO;
	sigaction(SIGSEGV, &a, 0), sigaction(SIGABRT, &a, 0);
	pthread_t t;
	pthread_create(&t, 0, work, 0), pthread_join(t, 0);
}
FUNCTION void resent_fault() { resent(origin); }
FUNCTION void resent_abort() { resent(quitter); }

static const char *handler;
FUNCTION void report(int s) {
	signal(SIGABRT, SIG_DFL), signal(s, SIG_DFL);
	if (strstr(handler, "abort")) abort();
	if (strstr(handler, "fault")) *(volatile char *)0x20000 = 0;
	raise(s), result++;
}

int main(int argc, char **argv) {
	if (argc > 2) {
		static char memory[1 << 16];
		stack_t stack = {memory, 0, sizeof memory};
		handler = argv[2];
		if (!strstr(handler, "same stack")) sigaltstack(&stack, 0);
		struct sigaction a = {};
		a.sa_handler = report;
		a.sa_flags = SA_ONSTACK | (strstr(handler, "return") ? 0 : SA_NODEFER) | (strstr(handler, "siginfo") ? SA_SIGINFO : 0);
		for (int s : (int[]){SIGSEGV, SIGBUS, SIGILL, SIGFPE, SIGABRT}) sigaction(s, &a, 0);
	}
#define RUN(f) if (!strcmp(argv[1], #f)) f();
	RUN(null) RUN(quit) RUN(call) RUN(trap) RUN(divide) RUN(constant) RUN(recurse) RUN(large) RUN(thread)
	RUN(deep) RUN(rethrow) RUN(request) RUN(watchdog) RUN(missing) RUN(truncated) RUN(killed) RUN(paging) RUN(relay)
	RUN(resent_fault) RUN(resent_abort)
}
