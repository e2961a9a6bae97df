// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// This program has a fault in C, on the stack of the thread.
package main

// __attribute__((noipa)) int total(int *price) { return *price; }
import "C"

func main() { C.total(nil) }
