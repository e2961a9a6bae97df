// faults MODE: small failures for the tickets.
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define FOUR(x) x x x x
static int *volatile row;
static volatile unsigned long sum;

__attribute__((noinline)) static void store(void) { *row = 1; }
static void *spin(void *unused) { for (;;) { FOUR(FOUR(FOUR(sum = sum * 31 + 7;))) } }
static void caught(int number) { fputs("*** Caught signal (Segmentation fault) in the store\nstate saved\n", stderr); _exit(1); }
static void raised(int number) { signal(number, SIG_DFL), raise(number); }

int main(int count, char **arguments) {
  const char *mode = arguments[1];
  pthread_t thread;
  if (!strcmp(mode, "busy")) pthread_create(&thread, 0, spin, 0), sleep(3600);
  if (!strcmp(mode, "caught")) signal(SIGSEGV, caught);
  if (!strcmp(mode, "raised")) signal(SIGSEGV, raised);
  if (!strcmp(mode, "large")) {
    size_t words = 3500ul << 17;
    volatile unsigned long *cache = malloc(words * 8);
    for (unsigned long i = 0, x = 1; i < words; i++) x ^= x << 13, x ^= x >> 7, x ^= x << 17, cache[i] = x & 0x0f0f0f0f0f0f0f0f;
    fclose(fopen("/tmp/beat", "w")), sleep(15);
  }
  unlink("/tmp/beat");
  store();
}
