// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command server leaks memory in remember, and allocates 20 times as much garbage in render. For
// each line of its input, it handles requests until it has leaked 16 MiB more, and prints "leaked".
// The arguments change how it runs.
package main

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand"
	"os"
	"runtime"
	"slices"
	"syscall"
)

var (
	sessions [][]byte
	response []byte
)

func remember() {
	sessions = append(sessions, bytes.Repeat([]byte{1}, 4<<10))
}

//go:noinline
func render() { response = make([]byte, rand.Intn(160<<10)) }

// chunk begins with the same value as runtime.MemProfileRate.
var chunk int64 = 512 << 10

func main() {
	if slices.Contains(os.Args, "no-chunks") {
		chunk = 0
	}
	response = make([]byte, chunk)
	runtime.MemProfile(nil, false) // keeps the linker from turning the profile off
	if slices.Contains(os.Args, "frequent") {
		runtime.MemProfileRate = 4 << 10
	}
	if slices.Contains(os.Args, "off") {
		runtime.MemProfileRate = 0
	}
	if slices.Contains(os.Args, "undumpable") {
		syscall.RawSyscall(syscall.SYS_PRCTL, syscall.PR_SET_DUMPABLE, 0, 0)
	}
	if slices.Contains(os.Args, "goroutines") {
		for i := 0; i < 6000; i++ {
			go lookup(make(chan int))
		}
	}
	decodes := slices.Contains(os.Args, "dependency")
	for input := bufio.NewScanner(os.Stdin); input.Scan(); fmt.Println("leaked") {
		for i := 0; i < 4<<10; i++ {
			render()
			if decodes {
				keepMessage()
			} else {
				remember()
			}
		}
	}
}

func lookup(result chan int) { result <- 1 }

func keepMessage() { sessions = append(sessions, decode()) }

// decode has the path of a function in a dependency.
//
//line example.com/codec/v2@v2.1.0/codec.go:1
func decode() []byte { return bytes.Repeat([]byte{1}, 4<<10) }
