#include <stdio.h>
struct picture { int width; char *pixels; };
__attribute__((noinline)) void clear(struct picture *p) {
  p->pixels[p->width - 1] = 0;
}
int main(void) {
  struct picture p = {640, 0};
  puts("resizing");
  clear(&p);
}
