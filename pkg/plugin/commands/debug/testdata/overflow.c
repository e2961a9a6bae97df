// A thread overflows its stack in a function of the C library.
#include <pthread.h>
#include <stdio.h>

__attribute__((noipa)) int render(int depth) {
  char text[600];
  snprintf(text, sizeof text, "<div id=%d>", depth);
  return depth ? render(depth - 1) + text[depth % 8] : 0;
}

void *serve(void *unused) { return (void *)(long)render(300); }

int main(void) {
  pthread_t thread;
  pthread_create(&thread, 0, serve, 0);
  return pthread_join(thread, 0);
}
