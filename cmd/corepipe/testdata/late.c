// late MIB fills MIB MiB, prints their address, and crashes after SIGTERM, like a bug in a shutdown.
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static volatile int stop;
static void term(int signal) { stop = 1; }

void flush(int order) { *(volatile int *)0 = order; }

int main(int argc, char **argv)
{
	long size = atol(argv[1]) << 20;
	char *memory = memset(malloc(size), 7, size);
	signal(SIGTERM, term);
	dprintf(1, "%lu\n", (unsigned long)memory);
	while (!stop)
		sleep(1);
	flush(4711);
}
