// The native method of Streams.java passes a null pointer to the C library.
#include <string.h>

int measure(const char *text) { return strlen(text) + 1; }

int Java_Streams_read(void) { return measure(0) + 1; }
