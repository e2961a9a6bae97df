/*
 * pool burst N   At each full second, N workers crash in the same function, until SIGTERM.
 * pool single N  Shortly after each of N full seconds, one worker crashes, each in another function.
 * pool steady N  Each second, N workers crash in the same function, until SIGTERM. A worker starts
 *                even if the kernel still holds the earlier ones.
 * pool kill NAME MS
 *                Six workers with this thread name crash. Each is killed as its dump begins, and
 *                reaped after MS milliseconds.
 * pool reserve GIB
 *                Reserves memory without using it, so that a snapshot takes minutes.
 */
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define BUG(n) static void bug##n(void) { *(volatile int *)0 = n; }
BUG(0) BUG(1) BUG(2) BUG(3) BUG(4) BUG(5) BUG(6) BUG(7) BUG(8) BUG(9)
static void (*bugs[])(void) = {bug0, bug1, bug2, bug3, bug4, bug5, bug6, bug7, bug8, bug9};

static volatile sig_atomic_t stopped;
static void stop(int number) { stopped = 1; }

static void crash_together(int workers, long offset_ms, void (*bug)(void)) {
	struct timespec at = {time(NULL) + 1, offset_ms * 1000000};
	for (int i = 0; i < workers; i++) {
		if (fork()) continue;
		clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &at, NULL);
		bug();
	}
	while (wait(NULL) > 0) {}
}

static void crash_steadily(int per_second) {
	signal(SIGCHLD, SIG_IGN);
	for (; !stopped; usleep(1000000 / per_second))
		if (!fork()) bug0();
}

static void crash_and_kill(const char *name, int reap_ms) {
	int pid = fork();
	if (!pid) {
		prctl(PR_SET_NAME, name);
		usleep(50000);
		bug0();
	}
	char path[40], status[4096] = "";
	sprintf(path, "/proc/%d/status", pid);
	int fd = open(path, O_RDONLY);
	while (pread(fd, status, sizeof status - 1, 0) > 0 && !strstr(status, "CoreDumping:\t1") && !strstr(status, "zombie"))
		usleep(100);
	close(fd);
	usleep(300);
	kill(pid, SIGKILL);
	usleep(reap_ms * 1000);
	waitpid(pid, NULL, 0);
}

int main(int argc, char **argv) {
	signal(SIGTERM, stop);
	if (!strcmp(argv[1], "burst"))
		while (!stopped) crash_together(atoi(argv[2]), 0, bug0);
	if (!strcmp(argv[1], "single"))
		for (int i = 0; i < atoi(argv[2]); i++) crash_together(1, i % 2 ? 10 : 30, bugs[i % 10]);
	if (!strcmp(argv[1], "steady")) crash_steadily(atoi(argv[2]));
	if (!strcmp(argv[1], "kill"))
		for (int i = 0; i < 6; i++) crash_and_kill(argv[2], atoi(argv[3]));
	if (!strcmp(argv[1], "reserve"))
		memset(mmap(0, atol(argv[2]) << 30, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0), 1, 1 << 20);
	while (!stopped) sleep(1);
}
