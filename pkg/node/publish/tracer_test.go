// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/node/capture/corestack"
)

// script returns a Tracer that runs a shell script instead of corestack.
func script(t *testing.T, text string) *Tracer {
	t.Helper()
	name := filepath.Join(t.TempDir(), "corestack")
	must(t, os.WriteFile(name, []byte("#!/bin/sh\n"+text), 0o700))
	return NewTracer(name)
}

func fileWith(t *testing.T, content string) *os.File {
	t.Helper()
	name := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(name, []byte(content), 0o600))
	f, err := os.Open(name)
	must(t, err)
	t.Cleanup(func() { f.Close() })
	return f
}

func TestProgramGetsCoreAndFilesButNoEnvironment(t *testing.T) {
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	tracer := script(t, `echo "{\"problems\":[\"$1 $(cat <&3) $(cat <&4) ${AWS_SECRET_ACCESS_KEY-none}\"]}"`)
	t.Setenv("PATH", os.Getenv("PATH"))
	r, err := tracer.Trace(t.Context(), fileWith(t, "core"), []corestack.File{{Address: 0x55d0, File: fileWith(t, "program")}})
	must(t, err)
	if got := r.Problems[0]; got != "55d0 core program none" {
		t.Errorf("the program received %q, want the address 55d0, the core, the program and no environment", got)
	}
}

func TestFailuresAreErrors(t *testing.T) {
	for name, c := range map[string]struct{ script, want string }{
		"signal":         {"kill -KILL $$", "signal: killed"},
		"error":          {`printf 'bad core\033[2J' >&2; exit 1`, `bad core\x1b[2J`},
		"invalid output": {"echo '{\"stacks\": 7}'", "invalid output"},
		"endless output": {"exec yes", "roken pipe"},
		"many frames":    {`printf '{"stacks":[{"frames":['; yes '{},' | head -n 200000; echo '{}]}]}'`, "invalid output: more than"},
	} {
		t.Run(name, func(t *testing.T) {
			if _, err := script(t, c.script).Trace(t.Context(), fileWith(t, ""), nil); err == nil || !strings.Contains(err.Error(), c.want) {
				t.Errorf("%v, want %q", err, c.want)
			}
		})
	}
}

func TestProgramIsKilledWithItsContext(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
	defer cancel()
	if _, err := script(t, "exec sleep 1000").Trace(ctx, fileWith(t, ""), nil); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("Trace = %v, want DeadlineExceeded", err)
	}
}

// A child that keeps the output open has the same effect as a program that cannot be killed.
func TestTraceReturnsIfTheProgramDoesNotEnd(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Millisecond)
	defer cancel()
	start := time.Now()
	_, err := script(t, "sleep 100 & exec sleep 100").Trace(ctx, fileWith(t, ""), nil)
	if took := time.Since(start); !errors.Is(err, context.DeadlineExceeded) || took > 90*time.Second {
		t.Errorf("%v after %v", err, took)
	}
}

func TestTextsArePrintable(t *testing.T) {
	r, err := script(t, `echo '{"stacks":[{"frames":[{"function":"f\u001b[2J"}]}]}'`).Trace(t.Context(), fileWith(t, ""), nil)
	must(t, err)
	if got := r.Stacks[0].Frames[0].Function; got != `f\x1b[2J` {
		t.Errorf("function = %q, want f with an escaped control character", got)
	}
}
