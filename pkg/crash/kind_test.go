// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"strconv"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/stacktrace"
)

// stored returns a summary as release 21d51f4 stored it. calls contains the names of functions, ?
// for one without a name, ! for a signal frame, and numbers of omitted frames.
func stored(code, address, calls string) *v1alpha1.CrashSummary {
	s := &v1alpha1.CrashSummary{Code: code, Address: address}
	for call := range strings.FieldsSeq(calls) {
		if n, err := strconv.ParseInt(call, 10, 32); err == nil {
			s.Frames[len(s.Frames)-1].Omitted = int32(n)
			continue
		}
		name := strings.NewReplacer("?", "", "!", stacktrace.SignalFrame).Replace(call)
		s.Frames = append(s.Frames, v1alpha1.CrashFrame{Function: name, Address: "0x5010", Module: "/app", Offset: "0x10"})
	}
	return s
}

func TestKindsOfStoredCrashes(t *testing.T) {
	for _, c := range []struct {
		signal, code, address, calls string
		want                         v1alpha1.ErrorKind
	}{
		{"SIGABRT", "sent by tkill", "", "raise abort check main", v1alpha1.ErrorAbort},
		{"SIGSEGV", "raised by the kernel", "", "abort check main", v1alpha1.ErrorAbort},
		{"SIGSEGV", "raised by the kernel", "", "abort ? ? 170000 main", v1alpha1.ErrorStackOverflow},
		{"SIGSEGV", "address not mapped", "0x7ffeacad8ff0", "walk walk 9000 main", v1alpha1.ErrorStackOverflow},
		{"SIGSEGV", "address not mapped", "0x8", "walk walk 9000 main", v1alpha1.ErrorFault},
		{"SIGSEGV", "sent by kill", "", "kill report ! parse main", v1alpha1.ErrorFault},
		{"SIGSEGV", "sent by kill", "", "epoll_wait main", v1alpha1.ErrorSignal},
		{"SIGABRT", "sent by kill", "", "epoll_wait main", v1alpha1.ErrorSignal},
		{"SIGABRT", "sent by tkill", "", "raise abort node::OOMErrorHandler grow", v1alpha1.ErrorHeapFull},
		{"", "", "", "main", ""},
	} {
		if got := KindOf(c.signal, stored(c.code, c.address, c.calls)); got != c.want {
			t.Errorf("%s (%s) in %s: got %q, want %q", c.signal, c.code, c.calls, got, c.want)
		}
	}
}

func TestTextsOfStoredCrashes(t *testing.T) {
	for _, c := range []struct{ signal, code, address, calls, text, crashedIn string }{
		{"SIGSEGV", "raised by the kernel", "", "abort __cxa_throw greet", "uncaught C++ exception in greet", "greet"},
		{"SIGSEGV", "address not mapped", "0x7ffeacad8ff0", "walk walk 9000 main", "stack overflow in walk, called from walk", "walk"},
		{"SIGSEGV", "address not mapped", "0x1", "? serve main", "null pointer, field at offset 1 in serve > app+0x10", "serve > app+0x10"},
		{"SIGSEGV", "address not mapped", "0x0", "? ? serve", "null pointer in serve > ... > app+0x10", "serve > ... > app+0x10"},
		{"SIGSEGV", "address not mapped", "0x0", "? ? ? ? ? serve", "null pointer in app+0x10", "app+0x10"},
		{"SIGSEGV", "address not mapped", "0x0", "? __libc_start_main", "null pointer in app+0x10", "app+0x10"},
		{"SIGSEGV", "address not mapped", "0x0", "reload ! serve", "null pointer in reload, in a signal handler", "reload"},
		{"SIGSEGV", "address not mapped", "0x5010", "? serve", "jump to an invalid address in serve > app+0x10", "serve > app+0x10"},
		{"SIGSEGV", "sent by kill", "", "kill report ! parse", "invalid memory access in parse", "parse"},
		{"SIGABRT", "sent by tkill", "", "abort __report_out_of_memory grow", "out of memory in grow", "grow"},
		{"SIGABRT", "sent by tkill", "", "abort __check_assertion grow", "failed assertion in grow", "grow"},
	} {
		s := stored(c.code, c.address, c.calls)
		if text, in := text.Sentence(c.signal, s), text.CrashedIn(s); text != c.text || in != c.crashedIn {
			t.Errorf("%s (%s) in %s: got %q and %q, want %q and %q", c.signal, c.code, c.calls, text, in, c.text, c.crashedIn)
		}
	}
}

func TestMissingPageNamesItsFile(t *testing.T) {
	for file, want := range map[string]string{
		"/dev/shm/batch": "/dev/shm is full, or a mapped file was truncated (/dev/shm/batch)",
		"/anon_hugepage": "no huge page is available",
		"":               "mapped file was truncated, or its file system is full",
	} {
		s := stored("nonexistent physical address", "0x7f3460619cdc", "fill_batch")
		s.MappedFile = file
		if got := text.Reason("SIGBUS", s); got != want {
			t.Errorf("%q: got %q, want %q", file, got, want)
		}
	}
}
