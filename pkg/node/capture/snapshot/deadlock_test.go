// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot_test

import (
	"regexp"
	"testing"

	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/node/capture/snapshot/snapshottest"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/pkg/stacktrace/tracer"
)

func TestCoreShowsDeadlock(t *testing.T) {
	source, err := sources.ReadFile("testdata/deadlock.c")
	must(t, err)
	p := start(t, stacktest.Compile(t, "deadlock.c", string(source), "-O1", "-g", "-pthread", "-D_GNU_SOURCE"))
	report, err := tracer.Trace(stacktest.Files(t, p.take(t, snapshottest.Options{}).path))
	must(t, err)
	want := regexp.MustCompile(`^Deadlock: thread (\d+) waits in transfer \(deadlock.c:\d+\) for a mutex held by thread (\d+), ` +
		`which waits in transfer \(deadlock.c:\d+\) for a mutex held by thread (\d+)$`)
	if got := crash.Summary(report.Crash, report).Hang; !want.MatchString(got) {
		t.Errorf("Hang = %q, want a match of %s\n%s", got, want, text.Report(report))
	}
}
