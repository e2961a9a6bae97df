// take FIRST MORE: fills FIRST MiB of memory, and then MORE MiB each second.
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static void *volatile kept;

static void take(size_t mib) { memset(kept = malloc(mib << 20), 1, mib << 20); }

int main(int argc, char **argv) {
	take(atoi(argv[1]));
	for (;;) {
		sleep(1);
		take(atoi(argv[2]));
	}
}
