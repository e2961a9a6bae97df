// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"debug/elf"
	"strings"
	"testing"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

func TestDumpsAboveLimitAreTruncated(t *testing.T) {
	f := sideBySide(t)
	ns := f.namespace(t, "limits")
	user := f.user(t, ns)
	pod := crashing(ns, "cut", "/crash", "-m", "64")
	pod.Annotations = map[string]string{"coredump.example.io/max-size": "8Mi"}
	d := f.awaitDump(t, pipe, user, f.create(t, pipe, pod))
	if s := d.Status; !s.Truncated || s.Size > 8<<20 || s.Size < 7<<20 || s.PromisedSize < 64<<20 || s.TruncatedReason != spool.ReasonTooLarge.Text() {
		t.Errorf("%+v: want 7 to 8 MiB of more than 64 MiB, and the reason", s)
	}
	await(t, func(ctx context.Context) error { return f.event(ctx, ns, "cut", "CoreDumpTruncated") })
	// The available files depend on the crash.
	into := f.extract(t, user, d)
	if out := gdb(t, program("crash"), core{path: findCore(t, into)}, "bt"); !strings.Contains(out, "SIGSEGV") || !strings.Contains(out, " in crash (") {
		t.Errorf("gdb does not print the signal and the stack of the truncated core:\n%s", out)
	}
}

func TestLimitOfOneByteKeepsTheStackTraceAndNoMemory(t *testing.T) {
	f := sideBySide(t)
	ns := f.namespace(t, "one-byte")
	user := f.user(t, ns)
	pod := crashing(ns, "secret", "/crash", "-m", "8")
	pod.Annotations = map[string]string{"coredump.example.io/max-size": "1"}
	d := f.awaitDump(t, pipe, user, f.create(t, pipe, pod))
	checkStack(t, pipe, d)
	core, err := elf.Open(findCore(t, f.extract(t, user, d)))
	required.NoError(t, err)
	defer core.Close()
	for _, p := range core.Progs {
		if n, _ := p.ReadAt(make([]byte, 1), 0); p.Type == elf.PT_LOAD && n > 0 {
			t.Errorf("the core has the memory at %#x, want no memory", p.Vaddr)
		}
	}
}
