// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer_test

import (
	"os"
	"strings"
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
)

func open(t *testing.T, name string) *os.File {
	t.Helper()
	f, err := os.Open(name)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { f.Close() })
	return f
}

func TestFramesOfARM64HaveSignaturesAndVectors(t *testing.T) {
	program, name := stacktest.ARM64(t)
	file := open(t, name)
	st, err := file.Stat()
	if err != nil {
		t.Fatal(err)
	}
	core, err := corefile.Open(file, st.Size())
	if err != nil {
		t.Fatal(err)
	}
	r, err := tracer.Trace(core, []stacktrace.File{{Address: core.CrashInfo().Modules[0].Start, Content: open(t, program)}})
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, f := range frames.Convert(r.Stacks[0].Frames) {
		names = append(names, f.Function)
	}
	if got, want := strings.Join(names, " "), "price total checkout scale sum _start"; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
