// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// The library of Scanner.java.
static int *volatile barcode;

__attribute__((noinline)) int read_barcode(void) { return *barcode; }

int Java_Scanner_decode(void *env, void *class) { return read_barcode() + 1; }
