// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"testing"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/kerneltest"
	"example.io/coredump/test/required"
)

func TestSummaryBeginsWithFirstError(t *testing.T) {
	if runtime.GOARCH != "amd64" {
		required.Missing(t, "the program contains instructions of amd64")
	}
	dir := t.TempDir()
	cc := filepath.Join(dir, "errors")
	stripped := filepath.Join(dir, "stripped")
	golang := filepath.Join(dir, "go")
	stacktest.Run(t, "g++", "-O1", "-g", "-pthread", "testdata/errors.cc", "-o", cc)
	stacktest.Run(t, "g++", "-O1", "-s", "-static", "-pthread", "testdata/errors.cc", "-o", stripped)
	stacktest.Run(t, "go", "build", "-ldflags=-s -w", "-o", golang, "testdata/errors.go")
	const (
		null      = `null pointer, field at offset 8 in null \(errors.cc:\d+\), called from main \S+ \| address not mapped \| 0x8$`
		abort     = `abort in quit .* \| sent by tkill \| $`
		truncated = `mapped file was truncated, or its file system is full \(/.*/index.db\) in (main.)?truncated .* \| 0x`
	)
	first := []string{"unshare", "--user", "--pid", "--fork", "sh", "-c", `ulimit -S -c unlimited && exec "$0" "$@"`}
	for name, c := range map[string]struct {
		command []string
		want    string // the text, the code and the address
	}{
		"fault":                          {[]string{cc, "null"}, null},
		"raised again":                   {[]string{cc, "null", "raise"}, null},
		"raised again, with siginfo":     {[]string{cc, "null", "raise siginfo"}, null},
		"handler returns":                {[]string{cc, "null", "return, same stack"}, null},
		"handler returns from its stack": {[]string{cc, "null", "return"}, `invalid memory access in null `},
		"recursion, handler returns":     {[]string{cc, "recurse", "return"}, `stack overflow in recurse `},
		"sent, handler returns":          {[]string{cc, "killed", "return, same stack"}, `SIGSEGV sent by t?kill in killed `},
		"handler aborts":                 {[]string{cc, "null", "abort"}, null},
		"handler crashes":                {[]string{cc, "null", "fault"}, null},
		"constant, raised again":         {[]string{cc, "constant", "raise"}, `invalid memory access \(invalid permissions\) in constant `},
		"division, raised again":         {[]string{cc, "divide", "raise"}, `integer divide by zero in divide `},
		"abort":                          {[]string{cc, "quit"}, abort},
		"abort, raised again":            {[]string{cc, "quit", "raise"}, abort},
		"abort, handler crashes":         {[]string{cc, "quit", "fault siginfo"}, abort},
		"abort as PID 1":                 {append(first, cc, "quit"), abort},
		"abort as PID 1, with handler":   {append(first, cc, "quit", "raise"), abort},
		"abort as PID 1, stripped":       {append(first, stripped, "quit"), `abort in .* \| sent by tkill \| $`},
		"recursion":                      {[]string{cc, "recurse"}, `stack overflow in recurse `},
		"recursion in a thread":          {[]string{cc, "thread"}, `stack overflow in recurse `},
		"recursion, handler aborts":      {[]string{cc, "recurse", "abort"}, `stack overflow in recurse `},
		"recursion, handler cannot run":  {[]string{cc, "recurse", "same stack"}, `stack overflow in recurse `},
		"recursion, stripped":            {[]string{stripped, "recurse"}, `stack overflow in `},
		"large frame":                    {[]string{cc, "large"}, `stack overflow in large `},
		"fault in a deep stack":          {[]string{cc, "deep"}, `invalid memory access \(address not mapped\) in deep `},
		"truncated file":                 {[]string{cc, "truncated"}, truncated},
		"truncated file, then abort":     {[]string{cc, "truncated", "abort"}, truncated},
		"missing instruction":            {[]string{cc, "missing"}, `instruction that this processor lacks in missing `},
		"missing instruction, handled":   {[]string{cc, "missing", "abort"}, `instruction that this processor lacks in missing `},
		"trap":                           {[]string{cc, "trap"}, `trap \(failed check of the program\) in trap `},
		"exception thrown again":         {[]string{cc, "rethrow"}, `uncaught C\+\+ exception, thrown again in rethrow `},
		"null function":                  {[]string{cc, "call"}, `call through a null pointer in call `},
		"null function, raised again":    {[]string{cc, "call", "raise"}, `call through a null pointer in call `},
		"fault in a handler":             {[]string{cc, "request"}, `null pointer.* in null \S+ called from reload \S+ in a signal handler \|`},
		"watchdog":                       {[]string{cc, "watchdog"}, `abort by a signal handler in watchdog `},
		"sent":                           {[]string{cc, "killed"}, `SIGSEGV sent by kill in killed .* \| $`},
		"sent, raised again":             {[]string{cc, "killed", "raise"}, `SIGSEGV sent by t?kill in killed .* \| $`},
		"sent during a page fault":       {[]string{cc, "paging", "raise"}, `SIGSEGV sent by t?kill in paging .* \| $`},
		"sent then, handler returns":     {[]string{cc, "paging", "return, same stack"}, `SIGSEGV sent by t?kill in paging `},
		"sent, handler aborts":           {[]string{cc, "killed", "abort siginfo"}, `SIGSEGV sent by kill in killed .* \| $`},
		"passed to another thread":       {[]string{cc, "relay"}, `null pointer.* in null \S+ called from origin `},
		"fault, sent to the process":     {[]string{cc, "resent_fault"}, `null pointer.* in null \S+ called from origin `},
		"abort, sent to the process":     {[]string{cc, "resent_abort"}, abort},
		"Go, truncated file":             {[]string{golang, "truncated"}, truncated},
		"Go, recursion":                  {[]string{golang, "recurse"}, `stack overflow in main.recurse `},
		"Go, sent":                       {[]string{golang, "killed"}, `SIGSEGV sent by kill \| `},
	} {
		t.Run(name, func(t *testing.T) {
			r := trace(t, coreOf(t, c.command))
			s := crash.Summary(r.Crash, r)
			if got := s.Text + " | " + s.Code + " | " + s.Address; !regexp.MustCompile("^" + c.want).MatchString(got) {
				t.Errorf("got %q, want a match of %q", got, c.want)
			}
			if (s.InstructionSet == "AVX-512") != (c.command[1] == "missing") {
				t.Errorf("the instruction set is %q, want AVX-512 exactly for the missing instruction", s.InstructionSet)
			}
		})
	}
}

// coreOf returns the core of a command. unshare(1) repeats the signal of its child, and must not
// replace the core.
func coreOf(t *testing.T, command []string) string {
	t.Helper()
	if command[0] == "unshare" {
		if err := exec.Command("unshare", "--user", "--pid", "--fork", "true").Run(); err != nil {
			required.Missing(t, "a new PID namespace: "+err.Error())
		}
		command = append([]string{"sh", "-c", `ulimit -S -c 0 && exec "$0" "$@"`}, command...)
	}
	return kerneltest.Core(t, []string{"GOTRACEBACK=crash"}, command...)
}
