// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package waits finds out what the threads of a process wait for, and which of them wait for each
// other. It names the owner of a lock only if the memory of the process proves it:
//
//   - mutexes and read-write locks of glibc 2.25 or later, which C, C++ and other languages use.
//   - mutexes with priority inheritance, in which the kernel defines the owner.
//   - threads that wait for the end of another one.
//
// Packages java and python add the locks of these languages. Those of musl, Rust and Go do not
// contain their owner.
package waits

import "example.io/coredump/pkg/stacktrace"

const (
	// budget limits the memory that a Finder reads, in bytes. It is enough for 1024 threads.
	budget = 16 << 20
	// maxCycle is the maximum number of threads in a deadlock.
	maxCycle = 16
)

// Finder finds what the threads of a process wait for.
type Finder struct {
	stacktrace.Reader
	process *stacktrace.Process
	locks   []LockFunc
	// pthreads describes the threads of glibc. It is nil until it is needed.
	pthreads *pthreads
	// blocked contains the owner of the lock for which a thread waits without a time limit.
	blocked map[int64]int64
}

// LockFunc returns the lock for which a thread waits at the address of a futex, or an empty Wait.
type LockFunc func(t *stacktrace.Thread, futex uint64) stacktrace.Wait

// New returns a Finder for a process. locks find locks that are not those of the C library.
func New(p *stacktrace.Process, locks ...LockFunc) *Finder {
	return &Finder{Memory: p.Memory, Budget: budget, process: p, locks: locks, blocked: map[int64]int64{}}
}

// Find returns what a thread was doing. frames is its stack.
func (f *Finder) Find(t *stacktrace.Thread, frames []stacktrace.Frame) stacktrace.Wait {
	call, state := f.systemCall(t)
	switch {
	case state == running:
		return stacktrace.Wait{Running: true}
	case state != waiting:
		return stacktrace.Wait{}
	case call.text != "":
		return stacktrace.Wait{For: call.text}
	}
	w := f.futex(t, frames)
	if !w.limited {
		f.Add(t.TID, w.Wait)
	}
	return w.Wait
}

// Add adds what a thread waits for without a time limit, if Find does not know it.
func (f *Finder) Add(tid int64, w stacktrace.Wait) {
	if w.Owner != 0 {
		f.blocked[tid] = w.Owner
	}
}

// Deadlock returns the IDs of threads that wait for each other: each of them for the next one, and
// the last one for the first. A single thread waits for itself. It returns nil if there is no
// deadlock among the threads that were passed to Find and Add. If there are several, it returns
// that with the lowest ID.
func (f *Finder) Deadlock() []int64 {
	var lowest []int64
	searches := 0
	visited := map[int64]int{} // the number of the search that found a thread
	for at := range f.blocked {
		searches++
		for visited[at] == 0 && f.blocked[at] != 0 {
			visited[at] = searches
			at = f.blocked[at]
		}
		if visited[at] != searches {
			continue // the thread at the end does not wait, or an earlier search has found it
		}
		if cycle := f.cycle(at); len(cycle) <= maxCycle && (lowest == nil || cycle[0] < lowest[0]) {
			lowest = cycle
		}
	}
	return lowest
}

// cycle returns the threads of the cycle that contains a thread, beginning with the lowest ID.
func (f *Finder) cycle(at int64) (all []int64) {
	first := at
	for next := f.blocked[at]; next != at; next = f.blocked[next] {
		first = min(first, next)
	}
	all = []int64{first}
	for next := f.blocked[first]; next != first; next = f.blocked[next] {
		all = append(all, next)
	}
	return all
}
