// Waits in a system call, with the bytes 1 to 16 in the vector register 1.
#include <stdio.h>
#include <sys/syscall.h>

static const char vector[] = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16};

int main(void) {
	puts("ready");
	fflush(stdout);
#ifdef __x86_64__
	asm volatile("movdqu (%0), %%xmm1; 1: mov %1, %%eax; syscall; jmp 1b" : : "r"(vector), "i"(SYS_pause));
#else
	asm volatile("ldr q1, [%0]; 1: mov x0, 0; mov x1, 0; mov x2, 0; mov x3, 0; mov x8, %1; svc 0; b 1b"
		     : : "r"(vector), "i"(SYS_ppoll));
#endif
}
