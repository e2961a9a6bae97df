// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package waits

import (
	"regexp"
	"strings"

	"example.io/coredump/pkg/stacktrace"
)

// Operations and flags of futex(2), and the part of a futex that contains the owner.
const (
	futexWait, futexLockPI, futexWaitBitset, futexLockPI2 = 0, 6, 9, 13

	futexPrivate, futexClock = 128, 256
	futexOwner               = 1<<30 - 1
)

// futex is a wait in futex(2).
type futex struct {
	stacktrace.Wait
	// limited is true if the thread waits for a limited time.
	limited bool
}

const (
	mutex     = stacktrace.WaitMutex
	rwlock    = stacktrace.WaitRWLock
	condition = "a condition variable"
	semaphore = stacktrace.WaitSemaphore
	// other is the text for all other waits in futex(2).
	other = "another thread"
)

// functions are the functions of C that wait in futex(2), without the underscores before their
// names.
var functions = map[string]string{
	"pthread_mutex_lock": mutex, "pthread_mutex_timedlock": mutex, "pthread_mutex_clocklock": mutex,
	rdlock: rwlock, "pthread_rwlock_timedrdlock": rwlock, "pthread_rwlock_clockrdlock": rwlock,
	wrlock: rwlock, "pthread_rwlock_timedwrlock": rwlock, "pthread_rwlock_clockwrlock": rwlock,
	"pthread_cond_wait": condition, "pthread_cond_timedwait": condition, "pthread_cond_clockwait": condition,
	"sem_wait": semaphore, "sem_timedwait": semaphore, "sem_clockwait": semaphore,
	"pthread_barrier_wait": "a barrier",
}

const rdlock, wrlock = "pthread_rwlock_rdlock", "pthread_rwlock_wrlock"

// rustFunctions are like functions, for the standard library of Rust and the crate parking_lot.
var rustFunctions = []struct {
	name *regexp.Regexp
	text string
}{
	{regexp.MustCompile(`^(std::sys::.*mutex.*::lock_contended|parking_lot::raw_mutex::RawMutex::lock_slow)$`), mutex},
	{regexp.MustCompile(`^(std::sys::.*rwlock.*::(read|write)_contended|parking_lot::raw_rwlock::RawRwLock::lock_\w+_slow)$`), rwlock},
	{regexp.MustCompile(`^(std::sys::.*condvar.*::wait\w*|parking_lot::condvar::Condvar::wait_until_internal)$`), condition},
}

// primitive returns the innermost function that is known to wait in futex(2), and what it waits
// for.
func primitive(frames []stacktrace.Frame) (function, text string) {
	const innermost = 12
	for _, frame := range frames[:min(len(frames), innermost)] {
		if frame.Function == stacktrace.SignalFrame {
			break // the signal can have interrupted another wait
		}
		name := strings.TrimLeft(frame.Function, "_")
		if text := functions[name]; text != "" {
			return name, text
		}
		for _, f := range rustFunctions {
			if frame.Language == stacktrace.Rust && f.name.MatchString(name) {
				return name, f.text
			}
		}
	}
	return "", other
}

// futex returns what a thread waits for in futex(2).
func (f *Finder) futex(t *stacktrace.Thread, frames []stacktrace.Frame) futex {
	a := f.arguments(t)
	address := a[0]
	operation := a[1] &^ (futexPrivate | futexClock)
	expected := uint32(a[2])
	private := a[1]&futexPrivate != 0
	function, text := primitive(frames)
	w := futex{stacktrace.Wait{For: text}, a[3] != 0}
	if f.pthreads == nil {
		f.pthreads = f.findPthreads(f.pthreadLayout())
	}
	if ended := f.pthreads.byTIDField[address]; ended != 0 && !private {
		w.For = stacktrace.WaitEnd
		w.Owner = ended
		return w
	}
	switch operation {
	case futexLockPI, futexLockPI2:
		w.For = mutex
		if private {
			w.Owner = f.pthreads.byTID[uint32(f.Int32(address))&futexOwner]
		}
		return w
	case futexWait, futexWaitBitset:
	default:
		return w
	}
	// A thread that was woken must get the mutex again before pthread_cond_wait returns.
	if w.For == condition && operation == futexWait && expected == contended {
		w.For = mutex
	}
	if !private {
		return w // the owner can be in another process
	}
	glibc := strings.HasPrefix(function, "pthread_") // other locks contain no owner
	switch {
	case w.For == mutex && glibc:
		w.Owner = f.pthreads.byTID[f.mutexOwner(address)]
	case w.For == rwlock && glibc:
		w.Owner = f.pthreads.byTID[f.writer(address, expected, function)]
	default:
		for _, find := range f.locks {
			if lock := find(t, address); lock.For != "" {
				w.Wait = lock
			}
		}
	}
	return w
}
