// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package waits_test

import (
	"path/filepath"
	"regexp"
	"testing"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
	"example.io/coredump/test/kerneltest"
)

// numbers matches thread IDs and lines.
var numbers = regexp.MustCompile(`(thread |:)\d+`)

// hang returns why a process did not continue, according to its core. Thread IDs and lines are N.
func hang(t *testing.T, core string) string {
	t.Helper()
	r, err := tracer.Trace(stacktest.Files(t, core))
	if err != nil {
		t.Fatal(err)
	}
	t.Log(text.Report(r))
	return numbers.ReplaceAllString(crash.Summary(r.Crash, r).Hang, "${1}N")
}

func TestHangsOfThreads(t *testing.T) {
	program := filepath.Join(t.TempDir(), "hang")
	stacktest.Run(t, "g++", "-O1", "-g", "-std=c++17", "-pthread", "testdata/hang.cc", "-o", program)
	for test, want := range map[string]string{
		"mutexes":   "Deadlock: thread N waits in transfer (hang.cc:N) for a mutex held by thread N, which waits in transfer (hang.cc:N) for a mutex held by thread N",
		"itself":    "Deadlock: thread N waits in pay (hang.cc:N) for a mutex that it holds itself",
		"join":      "Deadlock: thread N waits in stop (hang.cc:N) for the end of thread N, which waits in pay (hang.cc:N) for a mutex held by thread N",
		"reader":    "Deadlock: thread N waits in pay (hang.cc:N) for a mutex held by thread N, which waits in lookup (hang.cc:N) for a read-write lock held by thread N",
		"writer":    "Deadlock: thread N waits in pay (hang.cc:N) for a mutex held by thread N, which waits in update (hang.cc:N) for a read-write lock held by thread N",
		"condition": "Deadlock: thread N waits in pay (hang.cc:N) for a mutex held by thread N, which waits in operator() (hang.cc:N) for a mutex held by thread N",
		// These are no deadlocks, or the memory does not prove them.
		"readers": "1 thread waits in pay (hang.cc:N) for a mutex held by thread N, which waits in update (hang.cc:N) for a read-write lock",
		"timed":   "1 thread waits in pay (hang.cc:N) for a mutex held by thread N, which waits in main (hang.cc:N) for another thread",
		"pool":    "3 threads wait in pay (hang.cc:N) for a mutex held by thread N, which waits in fetch (hang.cc:N) for data",
		"loop":    "Only thread N runs, in retry (hang.cc:N)",
	} {
		t.Run(test, func(t *testing.T) {
			if got := hang(t, kerneltest.Core(t, nil, program, test)); got != want {
				t.Errorf("%q, must be %q", got, want)
			}
		})
	}
}

// The owner of a Lock is only known if it uses a with statement.
func TestHangsOfPython(t *testing.T) {
	script, err := filepath.Abs("testdata/hang.py")
	if err != nil {
		t.Fatal(err)
	}
	for _, python := range append(stacktest.Runtimes(t, "python3"), "/usr/bin/python3") {
		for test, want := range map[string]string{
			"Event":     "", // both are idle
			"Lock":      "Deadlock: thread N waits in transfer (hang.py:N) for a threading.Lock held by thread N, which waits in transfer (hang.py:N) for a threading.Lock held by thread N",
			"acquire":   "2 threads wait in acquire (hang.py:N) for a threading.Lock",
			"Condition": "1 thread waits in wait_or_take (hang.py:N) for a threading.Lock",
			"RLock":     "Deadlock: thread N waits in transfer (hang.py:N) for a threading.RLock held by thread N, which waits in transfer (hang.py:N) for a threading.RLock held by thread N",
		} {
			if got := hang(t, kerneltest.Core(t, nil, python, script, test)); got != want {
				t.Errorf("%s: %q, must be %q", python, got, want)
			}
		}
	}
}

// The locks of these languages do not contain their owner.
func TestHangsOfGoAndRust(t *testing.T) {
	golang := filepath.Join(t.TempDir(), "golang")
	rust := filepath.Join(t.TempDir(), "rust")
	stacktest.Run(t, "go", "build", "-o", golang, "./testdata/golang")
	stacktest.Run(t, "rustc", "-O", "-g", "testdata/hang.rs", "-o", rust)
	for program, want := range map[string]string{
		golang: "2 goroutines wait in main.transfer (main.go:N) for sync.Mutex.Lock",
		rust:   "2 threads wait in hang::transfer (hang.rs:N) for a mutex",
	} {
		core, _ := stacktest.Crash(t, program)
		if got := hang(t, core); got != want {
			t.Errorf("%q, must be %q", got, want)
		}
	}
}
