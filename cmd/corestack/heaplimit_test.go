// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"maps"
	"slices"
	"strings"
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
		for flags, resident := range map[string]int64{
			"-XX:+UseSerialGC": 0, "-XX:+UseG1GC": 0, "-XX:+UseParallelGC -XX:+AlwaysPreTouch": 64 << 20,
		} {
			program := slices.Concat([]string{dir + "/java", "-Xms64m", "-Xmx500m"}, strings.Fields(flags), []string{"-cp", classes, "Echo"})
			heap, err := readHeap(t, own, 1, program...)
			must(t, err)
			near := func(got, want int64) bool { return max(got-want, want-got) < 12<<20 }
			if j := heap.Java; j == nil || !near(j.CommittedBytes, 64<<20) || !near(j.ResidentBytes, resident) {
				t.Errorf("the heap of %q is %+v, want about 64 MiB, of which %d bytes are in memory", program, j, resident)
			}
		}
	}
}
