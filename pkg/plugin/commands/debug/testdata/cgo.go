// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// This program has a fault in C, on the stack of the thread. With an argument, it panics in a
// function of Go that C has called.
package main

// int discount(void);
// __attribute__((noipa)) static int total(int *price) { return discount() + *price; }
import "C"

import "os"

//export discount
func discount() C.int { return []C.int{0, 0}[len(os.Args)] }

func main() { C.total(nil) }
