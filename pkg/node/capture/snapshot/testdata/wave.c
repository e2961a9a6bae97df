// wave thread|process|none: a writer of this kind stamps each page of shared memory with the number
// of its round. After "ready", the program prints the address and the number of the pages.
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

enum { PAGES = 8192, SIZE = 4096 };

static void *stamp(void *memory) {
	for (long round = 1;; round++, usleep(300))
		for (long page = 0; page < PAGES; page++)
			__atomic_store_n((long *)((char *)memory + page * SIZE), round, __ATOMIC_RELEASE);
	return NULL;
}

int main(int argc, char **argv) {
	void *memory = mmap(NULL, PAGES * SIZE, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (argc != 2 || memory == MAP_FAILED) return 1;
	memset(memory, 0, PAGES * SIZE);
	pthread_t thread;
	if (!strcmp(argv[1], "thread")) pthread_create(&thread, NULL, stamp, memory);
	if (!strcmp(argv[1], "process") && !fork()) {
		prctl(PR_SET_PDEATHSIG, SIGKILL);
		stamp(memory);
	}
	printf("ready\n%lu %d\n", (unsigned long)memory, PAGES);
	fflush(stdout);
	for (;;) pause();
}
