// A signal handler reports a fault below more calls than a record contains.
#include <signal.h>
#include <stdlib.h>

int *volatile price;

__attribute__((noipa)) void report(int signal) { abort(); }

__attribute__((noipa)) int total(int depth) {
  volatile int items[20] = {depth};
  return (depth ? total(depth - 1) : *price) + items[0];
}

int main(void) {
#ifndef UNHANDLED
  signal(SIGSEGV, report);
#endif
  return total(300) + 1;
}
