// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/plugin/clustertest"
)

const (
	heapSpace = "Terminating due to java.lang.OutOfMemoryError: Java heap space"
	queue     = "Shop.SERVICE.mailer.workQueue (LinkedBlockingQueue)"
)

// fullQueue is a crash of a JVM with a heap of 64 MiB, and its heap dump.
type fullQueue struct {
	*clustertest.Cluster
	crash *v1alpha1.PodCrash
	dump  *v1alpha1.CoreDump
	found *v1alpha1.JavaDump
}

func newFullQueue(t *testing.T, death clustertest.Death, log string) fullQueue {
	q := fullQueue{Cluster: clustertest.New(t, Command)}
	q.crash = endOrders(q.Cluster, death, log)
	memory.Set(q.crash, &v1alpha1.MemoryUsage{
		Samples: []v1alpha1.MemorySample{{Anonymous: 110 << 20}}, Heap: &v1alpha1.HeapProfile{Language: "java", Limit: 64 << 20},
	})
	q.found = &v1alpha1.JavaDump{ObjectBytes: 61 << 20, OutOfMemory: true, Variables: []v1alpha1.HeapVariable{
		{Name: "Shop.SERVICE.mailer.workQueue", Type: "LinkedBlockingQueue", Bytes: 53 << 20},
		{Name: "Shop.CATALOG", Type: "ArrayList", EntryType: "Item", Bytes: 7 << 20},
	}}
	q.dump = q.HeapDump("orders", time.Hour+time.Second, nil)
	q.dump.Status.Summary = &v1alpha1.CrashSummary{Heap: &v1alpha1.HeapProfile{Language: "java", JavaDump: q.found}}
	return q
}

func TestHoldersFollowTheirHeapDumpInAllFormats(t *testing.T) {
	q := newFullQueue(t, fullJavaHeap, heapSpace)
	for _, command := range []string{"info", "info --all", "info --facts", "report -o markdown", "report"} {
		for _, name := range []string{"orders", q.dump.Name, "group/" + crashgroup.Name(q.crash)} {
			q.Expect(0, nil, append(strings.Fields(command), name)...)
			_, below, _ := strings.Cut(q.Out.String(), "download "+q.dump.Name)
			for _, want := range []string{"about 61 MiB", "not necessarily a leak", "53 MiB", queue, "Shop.CATALOG (ArrayList, mostly Item)"} {
				if !strings.Contains(below, want) {
					t.Errorf("%s %s lacks %q below the download:\n%s", command, name, want, &q.Out)
				}
			}
		}
	}
	for _, command := range []string{"list", "list -o wide"} {
		if q.Run(strings.Fields(command)...); strings.Contains(q.Out.String(), "Shop") || !strings.Contains(q.Out.String(), "orders") {
			t.Errorf("%s prints this, want the records without holders:\n%s", command, &q.Out)
		}
	}
}

func TestOnlyAHolderThatHasFilledTheHeapEntersTheTitle(t *testing.T) {
	const unchanged = "java.lang.OutOfMemoryError"
	unknownLimit := func(q fullQueue) {
		q.crash.Spec.Process.Exit.Memory.OtherHeap = nil
		q.crash.Spec.Process.Exit.MemoryLimit = 256 << 20
	}
	for name, test := range map[string]struct {
		log          string
		change       func(fullQueue)
		title, below string
	}{
		"full heap":     {title: "Java heap is full: 53 of 64 MiB in " + queue, below: queue},
		"GC overhead":   {log: "java.lang.OutOfMemoryError: GC overhead limit exceeded", title: "Java heap is full: 53 of 64 MiB in " + queue},
		"unknown limit": {change: unknownLimit, title: "Java heap is full: 53 of 61 MiB of its objects in " + queue},
		"unknown limit, and much other memory": {title: unchanged, below: queue, change: func(q fullQueue) {
			unknownLimit(q)
			q.crash.Spec.Process.Exit.Memory.Samples[0].Anonymous = 130 << 20
		}},
		"unknown limit in a large container": {title: unchanged, below: queue, change: func(q fullQueue) {
			unknownLimit(q)
			q.crash.Spec.Process.Exit.MemoryLimit = 8 << 30
		}},
		"dump of a larger heap": {change: func(q fullQueue) { q.crash.Spec.Process.Exit.Memory.OtherHeap.Limit = 16 << 20 }, title: unchanged, below: queue},
		"one huge allocation":   {change: func(q fullQueue) { q.crash.Spec.Process.Exit.Memory.OtherHeap.Limit = 128 << 20 }, title: unchanged, below: queue},
		"Metaspace after a survived error": {
			log: heapSpace + "\n2026-11-21T03:20:00Z stdout java.lang.OutOfMemoryError: Metaspace", title: unchanged, below: queue,
		},
		"no message":    {log: "bye", title: unchanged, below: queue},
		"a quarter":     {change: func(q fullQueue) { q.found.Variables[0].Bytes = q.found.ObjectBytes / 4 }, title: unchanged, below: queue},
		"from jcmd":     {change: func(q fullQueue) { q.found.OutOfMemory = false }, title: unchanged, below: queue},
		"another image": {change: func(q fullQueue) { q.dump.Spec.Image += "0" }, title: unchanged, below: queue},
		"a sidecar":     {change: func(q fullQueue) { q.dump.Spec.ContainerName = "agent" }, title: "Java heap is full: 53 of 64 MiB in " + queue},
		"no holder":     {change: func(q fullQueue) { q.found.Variables = nil }, title: unchanged, below: "No single holder"},
		"gave up":       {change: func(q fullQueue) { *q.found = v1alpha1.JavaDump{Incomplete: true} }, title: unchanged, below: "gave up"},
		"not searched":  {change: func(q fullQueue) { q.dump.Status.Summary = nil }, title: unchanged},
	} {
		t.Run(name, func(t *testing.T) {
			q := newFullQueue(t, fullJavaHeap, cmp.Or(test.log, heapSpace))
			if test.change != nil {
				test.change(q)
			}
			q.Expect(0, nil, "info", "orders")
			title, rest, _ := strings.Cut(q.Out.String(), "\n")
			if !strings.Contains(title, "orders: "+test.title) || !strings.Contains(rest, test.below) {
				t.Errorf("info prints this, want the title %q, and %q below it:\n%s", test.title, test.below, &q.Out)
			}
		})
	}
}

func TestHeapDumpOfAnotherContainerMustFitTheFullHeap(t *testing.T) {
	writeAt := func(offset time.Duration) func(fullQueue) {
		return func(q fullQueue) { q.dump.Spec.Process.Time.Time = q.crash.LastTime().Add(offset) }
	}
	for name, test := range map[string]struct {
		change func(fullQueue)
		want   bool
	}{
		"last minute":     {writeAt(-time.Minute), true},
		"earlier":         {writeAt(-61 * time.Second), false},
		"after the crash": {writeAt(time.Second), false},
		"before the run":  {func(q fullQueue) { q.crash.Spec.Process.Exit.StartTime = &q.crash.Spec.Process.Time }, false},
		"another runtime": {func(q fullQueue) { q.dump.Spec.Capture.Format = v1alpha1.FormatHeapSnapshot }, false},
		"another pod":     {func(q fullQueue) { q.dump.Spec.PodUID = "other" }, false},
		"hostPath":        {func(q fullQueue) { q.dump.Spec.Capture.Volume = "" }, false},
		"older own dump":  {func(q fullQueue) { q.HeapDump("orders", time.Hour+2*time.Minute, nil) }, false},
		"no full heap":    {func(q fullQueue) { clustertest.OOMKill.Record(q.crash); clear(q.Logs) }, false},
	} {
		t.Run(name, func(t *testing.T) {
			q := newFullQueue(t, fullJavaHeap, heapSpace)
			q.dump.Spec.ContainerName = "nginx"
			q.dump.Spec.Image = "nginx"
			test.change(q)
			q.Expect(0, nil, "info", q.crash.Name)
			out := q.Out.String()
			offered := strings.Contains(out, "To download the heap dump") && strings.Contains(out, q.dump.Name)
			if offered != test.want || strings.Contains(out, "Java heap is full: 53") != test.want {
				t.Errorf("info prints this; want the dump as that of the crash, with its holder in the title: %t\n%s", test.want, out)
			}
			if test.want {
				q.Expect(0, []string{"To see its crash, run kubectl coredump info " + q.crash.Name}, "info", q.dump.Name)
				if q.Expect(0, nil, "download", "orders", "-o", q.Dir); strings.Contains(q.Err.String(), "warning") {
					t.Errorf("download must not warn of the dump's own crash:\n%s", &q.Err)
				}
			}
		})
	}
}

func TestKillAfterAFullHeapKeepsItsTitle(t *testing.T) {
	q := newFullQueue(t, clustertest.OOMKill, heapSpace)
	q.Expect(0, []string{"orders: out of memory", "53 MiB in " + queue}, "info", "orders")
}

func TestInfoHasNoChartForAFullJavaHeap(t *testing.T) {
	for message, want := range map[string]bool{heapSpace: false, "java.lang.OutOfMemoryError: Metaspace": true} {
		q := newFullQueue(t, fullJavaHeap, message)
		q.Dumps = nil
		memory.Set(q.crash, &v1alpha1.MemoryUsage{Samples: []v1alpha1.MemorySample{
			{MillisecondsBeforeExit: 9000, Anonymous: 20 << 20}, {MillisecondsBeforeExit: 1000, Anonymous: 110 << 20},
		}})
		for _, command := range []string{"info orders", "info orders --all"} {
			q.Expect(0, []string{"The container used 110"}, strings.Fields(command)...)
			if got := strings.Contains(q.Out.String(), "MiB |"); got != want {
				t.Errorf("after %q, %s has the chart: %t, want %t:\n%s", message, command, got, want, &q.Out)
			}
		}
	}
}
