// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Command golang crashes with the bug that its argument names.
package main

import (
	"fmt"
	"os"
	"syscall"
	"time"
	"unsafe"
	"uuid"
)

type List[T any] struct{ items []T }

//go:noinline
func (l *List[T]) Map[U any](f func(T) U) U { return f(l.items[3]) }

//go:noinline
func (l *List[T]) Fold[U any](u U) U { _ = l.items[7]; return u }

//go:noinline
func loadTenant(s string) uuid.UUID { return uuid.MustParse(s) }

//go:noinline
func loadOrder(s string) uuid.UUID { return uuid.MustParse(s) }

//go:noinline
func count[K comparable](m map[K]int, key K) { m[key] = 1 }

type names []string

func (names) String() string { return "" }

// faultSilently faults as a thread of C does, for which Go prints nothing.
func faultSilently(p *int) {
	var byDefault [4]uint64 // a struct sigaction
	syscall.RawSyscall6(syscall.SYS_RT_SIGACTION, uintptr(syscall.SIGSEGV), uintptr(unsafe.Pointer(&byDefault)), 0, 8, 0, 0)
	*p = 1
}

var bugs = map[string]func(){
	"map":    func() { new(List[int]).Map(func(int) string { return "" }) },
	"fold":   func() { new(List[int]).Fold("") },
	"tenant": func() { loadTenant("x") },
	"order":  func() { loadOrder("y") },
	"silent": func() { faultSilently(nil) },
	"kill":   func() { syscall.Kill(os.Getpid(), syscall.SIGABRT); time.Sleep(time.Hour) },

	"int":     func() { count(nil, 1) },
	"int32":   func() { count(nil, int32(1)) },
	"pointer": func() { count(nil, new(int)) },
	"string":  func() { count(nil, "") },
	"float":   func() { count(nil, 1.5) },

	"any":      func() { count(map[any]int{}, any(names{})) },
	"Stringer": func() { count(map[fmt.Stringer]int{}, fmt.Stringer(names{})) },
}

func main() { bugs[os.Args[1]]() }
