// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// A program with two goroutines that wait for each other.
package main

import (
	"bytes"
	"os/exec"
	"runtime"
	"sync"
)

var accounts [2]sync.Mutex

func transfer(from, to int, both *sync.WaitGroup) {
	accounts[from].Lock()
	both.Done()
	both.Wait()
	accounts[to].Lock()
}

func main() {
	var both sync.WaitGroup
	both.Add(2)
	go transfer(0, 1, &both)
	go transfer(1, 0, &both)
	stacks := make([]byte, 1<<20)
	for bytes.Count(stacks, []byte("sync.Mutex.Lock]")) < 2 {
		runtime.Gosched()
		runtime.Stack(stacks, true)
	}
	_ = exec.Command("testdata/abort.sh").Run()
	select {}
}
