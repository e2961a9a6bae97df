// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"bytes"
	"encoding/binary"
	"os"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
)

// No test can keep a thread from the CPU reliably, so this one removes the registers from the core.
func TestThreadThatDidNotPauseIsNoNullPointer(t *testing.T) {
	path := start(t, compile(t, "vectors.c")).take(t, snapshottest.Options{}).path
	core, err := os.ReadFile(path)
	must(t, err)
	const registers, end = 112, 8 // offsets in elf_prstatus, from its start and its end
	note := bytes.Index(core, append(binary.LittleEndian.AppendUint32(nil, unix.NT_PRSTATUS), "CORE\x00\x00\x00\x00"...))
	status := core[note+12:][:binary.LittleEndian.Uint32(core[note-4:])]
	clear(status[registers : len(status)-end])
	must(t, os.WriteFile(path, core, 0o600))

	report, err := tracer.Trace(stacktest.Files(t, path))
	must(t, err)
	text := text.Report(report)
	if !strings.Contains(text, "#0  <did not pause in time>") || strings.Contains(text, "null") {
		t.Errorf("want a stack that says that it is unknown, and no null pointer:\n%s", text)
	}
	if problems := crash.Summary(report.Crash, report).Problems; !strings.Contains(strings.Join(problems, "\n"), "take another snapshot") {
		t.Errorf("problems = %q, want the advice to take another snapshot", problems)
	}
}
