// Has a frequent bug in parse_header, and a rare one in mean_size. It counts its runs in
// /state/runs: the fourth has the rare bug, and the sixth works.
#include <stdio.h>
#include <string.h>
#include <unistd.h>

int parse_header(const char *line) { return strchr(line, ':')[1]; }

int mean_size(int *sizes) { return sizes[0]; }

int main(void) {
  FILE *runs = fopen("/state/runs", "a");
  fputc('x', runs);
  long run = ftell(runs);
  fclose(runs);
  sleep(2);
  if (run > 5) pause();
  return run == 4 ? mean_size(NULL) : parse_header("no colon");
}
