// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command crash starts goroutines in different states and crashes.
package main

import (
	"bytes"
	"context"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/pprof"
	"sync"
	"syscall"
	"time"
)

var (
	mutex   sync.Mutex
	channel = make(chan int)
	cond    = sync.NewCond(new(sync.Mutex))
	group   sync.WaitGroup
	waiters = []func(){receive, send, choose, lock, sleep, wait, join, poll, read, receive, labeled}
)

func main() {
	mutex.Lock()
	group.Add(1)
	for _, f := range waiters {
		go f()
	}
	b := make([]byte, 1<<20)
	for waiting := false; !waiting; { // until all others wait
		runtime.Gosched()
		stacks := b[:runtime.Stack(b, true)]
		waiting = bytes.Contains(stacks, []byte("[IO wait")) && !bytes.Contains(stacks, []byte("[runnable"))
	}
	pairs[string]{}.crash(os.Args[1])
}

func receive() { <-make(chan int) }
func send()    { channel <- 1 }
func lock()    { mutex.Lock() }
func sleep()   { time.Sleep(time.Hour) }
func join()    { group.Wait() }

func labeled() {
	pprof.Do(context.Background(), pprof.Labels("order", "[17]"), func(context.Context) { receive() })
}

func choose() {
	select {
	case <-make(chan int):
	case make(chan int) <- 1:
	}
}

func wait() {
	cond.L.Lock()
	cond.Wait()
}

func poll() {
	r, _, err := os.Pipe()
	if err != nil {
		panic(err)
	}
	_, _ = r.Read(make([]byte, 1))
}

func read() {
	var ends [2]int
	if err := syscall.Pipe(ends[:]); err != nil {
		panic(err)
	}
	_, _ = syscall.Read(ends[0], make([]byte, 1))
}

type pairs[K comparable] map[K]int

//go:noinline
func (p pairs[K]) crash(how string) {
	switch how {
	case "panic":
		inlined(how)
	case "fault":
		defer func() { panic(recover()) }()
		println(*dereference(nil))
	case "throw":
		new(sync.Mutex).Unlock()
	case "overflow":
		debug.SetMaxStack(64 << 10)
		recurse(1)
	}
}

func inlined(message string) { deeper(message) }
func deeper(message string)  { panic(message) }

//go:noinline
func dereference(p *int) *int {
	*p = 1
	return p
}

//go:noinline
func recurse(n int) int { return recurse(n+1) + n }
