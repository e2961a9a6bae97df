// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"maps"
	"slices"
	"testing"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/stacktest"
	"example.io/coredump/test/required"
)

// testHeapLimits reads the limits of running programs. server is built from testdata/server.go.
func testHeapLimits(t *testing.T, own, server string) {
	check := func(language stacktrace.Language, mib int64, program ...string) {
		t.Helper()
		heap, err := readHeap(t, own, 1, append([]string{"env", "-u", "GOMEMLIMIT", "-u", "NODE_OPTIONS"}, program...)...)
		if err != nil || heap == nil || heap.Language != language || heap.Limit != mib<<20 {
			t.Errorf("ReadHeap of %q = %+v, %v; want %s with a limit of %d MiB", program, heap, err, language, mib)
		}
	}
	check(stacktrace.Go, 300, "GOMEMLIMIT=300MiB", server, "off")
	check(stacktrace.Go, 0, "GOMEMLIMIT=off", server, "off")

	required.Programs(t, "node")
	const echo = "process.stdin.pipe(process.stdout)"
	check(stacktrace.JavaScript, 200, "NODE_OPTIONS=--max-old-space-size=200", "node", "-e", echo)
	check(stacktrace.JavaScript, 100, "node", "--max-old-space-size=100", "-e", echo)

	jdks := stacktest.JDKs(t)
	classes := t.TempDir()
	oldest := slices.Sorted(maps.Keys(jdks))[0]
	stacktest.Run(t, jdks[oldest]+"/javac", "-d", classes, "testdata/Echo.java")
	for _, dir := range jdks {
		check(stacktrace.Java, 768, dir+"/java", "-XX:MaxRAM=1g", "-XX:MaxRAMPercentage=75", "-cp", classes, "Echo")
	}
}
