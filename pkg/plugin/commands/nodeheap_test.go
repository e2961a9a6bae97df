// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/storage/contextarchive"
)

// fullNodeLog has lines of the output of Node.js 20.
const fullNodeLog = `feed starting
<--- JS stacktrace --->
FATAL ERROR: Reached heap limit Allocation failed - JavaScript heap out of memory
----- Native stack trace -----

 1: 0xb78db3 node::OOMErrorHandler(char const*, v8::OOMDetails const&) [node]
 3: 0xee85e7 v8::internal::V8::FatalProcessOutOfMemory(v8::internal::Isolate*, char const*, v8::OOMDetails const&) [node]
 4: 0x10fb205  [node]
16: 0x7f7f2384524a  [/lib/x86_64-linux-gnu/libc.so.6]
18: 0xbb835e _start [node]
`

// fillNodeHeap stores the core of the pod feed after a full heap. caller has started the collector.
func fillNodeHeap(c *clustertest.Cluster, caller v1alpha1.CrashFrame) *v1alpha1.CoreDump {
	core := c.Dump("feed", time.Hour, []byte("core"))
	core.Spec.ContainerID = "containerd://first"
	core.Spec.Process.Signal = 6
	core.Spec.Process.SignalName = "SIGABRT"
	core.Status.Summary = &v1alpha1.CrashSummary{Text: "JavaScript heap is full", Frames: []v1alpha1.CrashFrame{
		{Function: "abort", Module: "/lib/libc.so.6"}, {Function: "node::OOMErrorHandler", Module: "/usr/bin/node"},
		caller, {Module: "/lib/libc.so.6", Offset: "0x27249"},
	}}
	var log []byte
	for line := range strings.Lines(fullNodeLog) {
		log = append(log, core.Spec.Process.Time.Format(time.RFC3339)+" stderr "+line...)
	}
	c.AddContext(core, contextarchive.File{Name: contextarchive.LogFile, Data: log})
	return core
}

func TestFullHeapOfNodeShowsNoNativeCode(t *testing.T) {
	for want, caller := range map[string]v1alpha1.CrashFrame{
		"JavaScript heap is full": {Function: "v8::internal::IncrementalMarkingJob::Task::RunInternal", Module: "/usr/bin/node"},
		"\nStack of":              {Function: "<anonymous>", File: "/opt/feed.js", Line: 4, Language: "javascript"},
	} {
		c := clustertest.New(t, Command)
		for _, target := range []string{"feed", "group/" + crashgroup.Name(fillNodeHeap(c, caller).PodCrash())} {
			c.Expect(0, []string{want, "feed starting", "FATAL ERROR: Reached heap limit"}, "info", target)
			expectWithout(c, "stripped", "v8::", "[node]", "Native stack trace")
		}
	}
}

func TestDownloadOfACoreNamesItsHeapDump(t *testing.T) {
	c := clustertest.New(t, Command)
	run := fillNodeHeap(c, v1alpha1.CrashFrame{Function: "remember", Language: "javascript"}).Spec.ContainerID
	heap := c.HeapDump("feed", time.Hour+time.Second, []byte("heap"))
	heap.Spec.ContainerID = run
	heap.Spec.Capture.Format = v1alpha1.FormatHeapSnapshot
	hint := "To download the heap dump, run kubectl coredump download " + heap.Name
	for _, output := range []string{c.Dir, "-"} {
		c.Expect(0, []string{hint, "Chrome DevTools"}, "download", "feed", "-o", output)
		if out := strings.Fields(c.Out.String()); len(out) != 1 || !strings.HasSuffix(out[0], "core") {
			t.Errorf("download -o %s writes %q to standard output, want only the core", output, out)
		}
	}
	c.Expect(0, nil, "download", "feed", "--latest=2", "-o", c.Dir)
	expectWithout(c, hint)
}
