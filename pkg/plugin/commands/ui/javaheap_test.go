// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/pages"
)

// javaError lets a pod fail with an OutOfMemoryError that has a message, and adds its heap dump.
func javaError(c *clustertest.Cluster, message string) *v1alpha1.PodCrash {
	lines := []string{`Exception in thread "main" java.lang.OutOfMemoryError: ` + message, "\tat Orders.fill(Orders.java:5)"}
	pod := c.RollingUpdate().New
	end := c.End(pod, 1, time.Minute, "").LastTerminationState.Terminated
	prefix := "\n" + end.FinishedAt.Format(time.RFC3339) + " stderr "
	log := prefix + strings.Join(lines, prefix)
	c.PodLogs[end.ContainerID] = strings.ReplaceAll(log, " stderr ", " ")
	record := c.Exit(pod.Name, time.Minute, lines[0])
	clustertest.InPod(pod, &record.ObjectMeta, &record.Spec)
	c.Logs[record.Name].Text = log
	clustertest.Death{Code: end.ExitCode, Trace: lastwords.Trace([]byte(log), end.FinishedAt.Time)}.Record(record)
	record.Spec.Process.Exit.MemoryLimit = 512 << 20
	memory.Set(record, &v1alpha1.MemoryUsage{
		Samples: []v1alpha1.MemorySample{{MillisecondsBeforeExit: 9000, Anonymous: 30 << 20}, {Anonymous: 110 << 20}},
		Heap:    &v1alpha1.HeapProfile{Language: "java", Limit: 64 << 20},
	})
	dump := c.HeapDump(pod.Name, time.Minute+time.Second, nil)
	clustertest.InPod(pod, &dump.ObjectMeta, &dump.Spec)
	dump.Status.Summary = &v1alpha1.CrashSummary{Heap: &v1alpha1.HeapProfile{Language: "java", JavaDump: &v1alpha1.JavaDump{
		ObjectBytes: 61 << 20, OutOfMemory: true, Variables: []v1alpha1.HeapVariable{{Name: "Orders.CACHE", Type: "HashMap", Bytes: 53 << 20}},
	}}}
	return record
}

func TestFullJavaHeapHasOneTitle(t *testing.T) {
	const title, holder = "Java heap is full", "53 of 64 MiB in Orders.CACHE (HashMap)"
	c := clustertest.New(t, Command)
	record := javaError(c, "Java heap space")
	group := pages.GroupPath("shop", groupOf(c, record).Name)
	expect := func(where, page string) {
		t.Helper()
		page, _, _ = strings.Cut(page, `class="snapshots"`)
		if strings.Count(page, title) != 1 || !strings.Contains(page, holder) || strings.Contains(page, ">java.lang.OutOfMemoryError in") {
			t.Errorf("in %s, want only the title %q, with %q:\n%s", where, title, holder, page)
		}
	}
	expect("the page of the group", pageAt(c, group))
	expect("the page of the crash", pageAt(c, pages.CrashPath("shop", record.Name)))
	expect("the card", firstPage(c))
	if got := linkIn(t, firstPage(c), title); got != group {
		t.Errorf("the title leads to %s, want %s", got, group)
	}
	clear(c.Pods)
	expect("the row", firstPage(c))
	expect("the result of a filter", pageAt(c, "?filter=orders.cache"))
}

func TestOnlyAFullJavaHeapLacksTheChartOfTheContainer(t *testing.T) {
	for message, want := range map[string]bool{"Java heap space": false, "unable to create native thread": true} {
		c := clustertest.New(t, Command)
		record := javaError(c, message)
		for _, path := range []string{pages.CrashPath("shop", record.Name), pages.GroupPath("shop", groupOf(c, record).Name)} {
			if got := strings.Contains(pageAt(c, path), "limit: 512 MiB"); got != want {
				t.Errorf("after the error %q, %s has the chart: %t, want %t", message, path, got, want)
			}
		}
	}
}
