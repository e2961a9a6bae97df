// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// This program has secrets in a message and in an argument.
package main

//go:noinline
func run(card int) { panic("MKmessage\nMKline(1)\n\tMKline.go:1") }

func main() { run(0x4111111111111111) }
