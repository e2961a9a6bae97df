// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestInfoShowsTheMemoryBeforeAKill(t *testing.T) {
	c := clustertest.New(t, Command)
	crash := clustertest.OOMKill.Record(c.Crash("checkout", time.Hour, clustertest.Limited))
	c.Expect(0, nil, "info", "checkout")
	lacks(t, c, "MiB |")

	usage := &v1alpha1.MemoryUsage{Heap: &v1alpha1.HeapProfile{Bytes: 440 << 20, Functions: []v1alpha1.HeapFunction{
		{Function: "example.com/cache.Put", File: "/src/cache.go", Line: 41, Bytes: 431 << 20}, {Function: "main.\x1b[2J", Bytes: 9 << 20},
	}}}
	for i := range int64(32) {
		usage.Samples = append(usage.Samples, v1alpha1.MemorySample{MillisecondsBeforeExit: 280_000 - i*9000, Anonymous: (i + 1) * 16 << 20})
	}
	memory.Set(crash, usage)
	c.Expect(0, []string{
		": out of memory: 431 of 512 MiB in cache.Put\n", "512 MiB |      ", ".##\n", "0 |...", "4 minutes before",
		"a leak, or the limit is too low", "raise the limit of 512Mi", "431 MiB  example.com/cache.Put (cache.go:41)\n",
	}, "info", "checkout")
	lacks(t, c, "\x1b")
	c.Expect(0, []string{"a leak, or the limit is too low", "raise the limit of 512Mi"}, "info", "checkout", "--facts")
}

func TestInfoOfAGroupComparesItsRuns(t *testing.T) {
	c := clustertest.New(t, Command)
	g := c.Group("checkout-1", "parse", 9, time.Hour)
	g.Spec.SignalName = ""
	for i := range time.Duration(9) {
		crash := clustertest.OOMKill.Record(c.Crash("checkout", time.Hour+i*time.Minute, clustertest.Limited))
		crash.Spec.Process.Exit.RunMilliseconds = 300
		g.Name = crashgroup.Name(crash)
		crash.Status.Group = g.Name
	}
	want := []string{"based on 9 records", "killed within a second in the last 9 runs. If the program needs that much memory, raise the limit of 512Mi"}
	c.Expect(0, want, "info", "group/"+g.Name)
	c.Expect(0, want, "info", "group/"+g.Name, "--facts")
}
