// A second thread starts this program again and again.
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

static void *idle(void *unused) {
	for (;;) pause();
	return unused;
}

static void *again(void *program) {
	usleep(2000);
	execl(program, program, "again", NULL);
	_exit(1);
}

int main(int argc, char **argv) {
	if (argc == 1) puts("ready"), fflush(stdout);
	pthread_t thread;
	for (int i = 0; i < 8; i++) pthread_create(&thread, NULL, idle, NULL);
	pthread_create(&thread, NULL, again, argv[0]);
	idle(NULL);
}
