// memory KIND MIB HEAP maps MIB MiB of a kind of memory, and fills HEAP MiB of other memory. It
// prints the address of the former, and crashes in a thread when it has read a byte. Each word that
// it fills contains its own address. The kinds are:
//
//   reserved           only the first, the middle and the last page are filled
//   scattered          one page in each 512 KiB is filled
//   orphan             like reserved, and the main thread has ended
//   zeros              all pages are read, and the last one is filled; a second byte completes an
//                      io_uring request
//   anonymous, sysv, memfd, tmpfs, private
//                      shared memory like reserved, whose middle page another process has filled
//   keys               all is filled; the crashing thread may read only the second half
//
// With HUGETLB in the environment, it first maps a file of hugetlbfs above that memory. The first
// word of its second page is 42, and missing in the page tables. No other page exists. THREADS is
// a number of further threads. With FULL, the other process fills all shared memory. FILE is the
// path of a file, of which the core includes 1 MiB.
#define _GNU_SOURCE
#include <fcntl.h>
#include <linux/io_uring.h>
#include <poll.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/shm.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PAGE = 4096, RW = PROT_READ | PROT_WRITE };
static const char *kind;
static pthread_t first;
char *memory, *huge, *volatile heap;

static int is(const char *name) { return !strcmp(kind, name); }

static void fill(char *at, size_t size)
{
	for (volatile uintptr_t *word = (uintptr_t *)at; (char *)word < at + size; word++)
		*word = (uintptr_t)word;
}

static int shared_file;

static char *map_shared(size_t size)
{
	if (is("anonymous"))
		return mmap(0, size, RW, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (is("sysv")) {
		int id = shmget(IPC_PRIVATE, size, SHM_NORESERVE | 0600);
		char *at = shmat(id, 0, 0);
		shmctl(id, IPC_RMID, 0);
		return at;
	}
	shared_file = is("memfd") ? memfd_create("memory", 0) : open("/dev/shm", O_TMPFILE | O_RDWR, 0600);
	if (ftruncate(shared_file, size))
		return MAP_FAILED;
	return mmap(0, size, RW, MAP_SHARED, shared_file, 0);
}

static void poll_input_with_io_uring(void)
{
	struct io_uring_params p = {0};
	int ring = syscall(SYS_io_uring_setup, 4, &p);
	char *queue = mmap(0, PAGE, RW, MAP_SHARED, ring, IORING_OFF_SQ_RING);
	struct io_uring_sqe *entry = mmap(0, PAGE, RW, MAP_SHARED, ring, IORING_OFF_SQES);
	if (ring < 0)
		return;
	*entry = (struct io_uring_sqe){.opcode = IORING_OP_POLL_ADD, .fd = 0, .poll_events = POLLIN};
	*(unsigned *)(queue + p.sq_off.array) = 0;
	*(volatile unsigned *)(queue + p.sq_off.tail) = 1;
	syscall(SYS_io_uring_enter, ring, 1, 0, 0, 0, 0);
}

static void map_huge_file(void)
{
	enum { HUGE = 2 << 20 };
	int file = memfd_create("huge", MFD_HUGETLB);
	ftruncate(file, 3 * HUGE);
	long *page = mmap(0, HUGE, RW, MAP_SHARED, file, HUGE);
	*page = 42;
	munmap(page, HUGE);
	huge = mmap(0, 4 * HUGE, PROT_READ, MAP_PRIVATE | MAP_NORESERVE, file, 0);
}

static void map_file(const char *name)
{
	int file = open(name, O_RDONLY);
	lseek(file, 0, SEEK_END); // FUSE must know the size
	mmap(0, 1 << 20, PROT_READ, MAP_SHARED, file, 0);
	write(open("/proc/self/coredump_filter", O_WRONLY), "0x7f", 4); // all kinds of mappings
}

void crash_here(void) { *(volatile int *)0 = 1; }
void wait_here(void) { pause(); }

// The frames are larger than the part of a stack that is always kept.
void descend(int depth, void (*then)(void))
{
	volatile char frame[40000];
	frame[0] = 1;
	depth ? descend(depth - 1, then) : then();
}

void *waiter(void *barrier)
{
	pthread_barrier_wait(barrier);
	wait_here();
	return 0;
}

void *crasher(void *unused)
{
	char byte;
	if (is("orphan"))
		pthread_join(first, 0);
	printf("%lu\n", (unsigned long)memory);
	fflush(stdout);
	if (read(0, &byte, 1) == 1 && is("zeros"))
		poll_input_with_io_uring();
	descend(getenv("DEEP") ? 5 : 0, crash_here);
	return 0;
}

int main(int argc, char **argv)
{
	kind = argv[1];
	size_t size = atol(argv[2]) << 20, other = atol(argv[3]) << 20;
	int shared = is("anonymous") || is("sysv") || is("memfd") || is("tmpfs") || is("private");
	static pthread_barrier_t started;
	pthread_t thread;
	pthread_barrier_init(&started, 0, 2);
	pthread_create(&thread, 0, waiter, &started);
	pthread_barrier_wait(&started);
	pthread_attr_t small;
	pthread_attr_init(&small);
	pthread_attr_setstacksize(&small, 128 << 10);
	for (int n = getenv("THREADS") ? atoi(getenv("THREADS")) : 0; n > 0; n--) {
		pthread_create(&thread, &small, waiter, &started);
		pthread_barrier_wait(&started);
	}
	if (getenv("HUGETLB"))
		map_huge_file();
	if (getenv("FILE"))
		map_file(getenv("FILE"));
	fill(heap = malloc(other), other);
	memory = shared ? map_shared(size) : mmap(0, size, RW, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
	if (memory == MAP_FAILED)
		return perror("map"), 1;
	madvise(memory, size, MADV_NOHUGEPAGE);

	if (is("scattered")) {
		for (size_t at = 0; at < size; at += 512 << 10)
			fill(memory + at, PAGE);
	} else if (is("zeros")) {
		madvise(memory, size, MADV_HUGEPAGE);
		for (size_t at = 0; at < size; at += PAGE)
			((volatile char *)memory)[at];
	} else if (is("keys")) {
		fill(memory, size);
		if (pkey_mprotect(memory, size / 2, RW, pkey_alloc(0, PKEY_DISABLE_ACCESS)) ||
		    pkey_mprotect(memory + size / 2, size / 2, RW, pkey_alloc(0, PKEY_DISABLE_WRITE)))
			return perror("protection key"), 1;
	} else if (!shared) {
		fill(memory + size / 2, PAGE);
	} else if (fork()) {
		wait(0);
	} else {
		return getenv("FULL") ? fill(memory, size) : fill(memory + size / 2, PAGE), 0;
	}
	if (is("private")) {
		mmap(memory, size, RW, MAP_PRIVATE | MAP_FIXED | MAP_NORESERVE, shared_file, 0);
	}
	if (!is("keys")) {
		fill(memory, PAGE);
		fill(memory + size - PAGE, PAGE);
	}

	first = pthread_self();
	pthread_create(&thread, 0, crasher, 0);
	if (is("orphan"))
		pthread_exit(0);
	pthread_join(thread, 0);
}
