// values has 16 threads with unused stacks, and two values with unused memory inside. It prints the
// address of the second one, which has 5 MiB, and crashes when it has read a byte.
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

struct {
	int head;
	char slots[3 << 20];
	int tail;
} ring;

static void *waiter(void *unused) { return pause(), unused; }

int main(void)
{
	prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0);
	pthread_attr_t stack;
	pthread_attr_init(&stack);
	pthread_attr_setstacksize(&stack, 8 << 20);
	for (int i = 0; i < 16; i++)
		pthread_create(&(pthread_t){0}, &stack, waiter, 0);
	ring.head = 17;
	ring.tail = 71;
	dprintf(1, "%lu\n", (unsigned long)calloc(5, 1 << 20));
	getchar();
	return *(volatile int *)0;
}
