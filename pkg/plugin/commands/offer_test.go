// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
)

func TestRunWithoutADumpGetsTheNewestOneOfItsWorkload(t *testing.T) {
	const age = " of the workload, from 2 hours ago"
	const ofDotNet = "the newest file of createdump" + age + ", and open it with dotnet-dump analyze"
	heap := func(*v1alpha1.CoreDumpSpec) {}
	file := func(d *v1alpha1.CoreDumpSpec) {
		d.Capture.File = "erl_crash.dump"
		d.Capture.Format = v1alpha1.FormatFile
	}
	createdump := func(d *v1alpha1.CoreDumpSpec) {
		d.Capture.Format = ""
		d.Process.SignalName = "SIGABRT"
	}
	for name, test := range map[string]struct {
		death clustertest.Death
		kind  func(*v1alpha1.CoreDumpSpec)
		want  string
	}{
		"Java":              {fullJavaHeap, heap, "the newest heap dump" + age},
		"no full heap":      {clustertest.OOMKill, heap, ""},
		"file":              {clustertest.ExitCode, file, "erl_crash.dump, the newest file" + age + " in another pod"},
		"full heap of .NET": {traced(134, stacktrace.DotNet, "System.OutOfMemoryException"), createdump, ofDotNet},
		"error of .NET":     {traced(134, stacktrace.DotNet, "System.FormatException"), createdump, ofDotNet},
		"not .NET":          {fullJavaHeap, createdump, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			end := test.death.Record(c.Exit("pay-0", time.Hour, "bye"))
			for _, hours := range []time.Duration{3, 2, 4} {
				d := c.HeapDump("pay-1", hours*time.Hour, nil)
				d.Spec.Owner = end.Spec.Owner
				test.kind(&d.Spec)
			}
			test.kind(&c.HeapDump("search", time.Minute, nil).Spec)
			for _, target := range []string{"pay-0", "sts/pay", "group/" + crashgroup.Name(end)} {
				if test.want == "" {
					c.Expect(0, nil, "info", target)
					expectWithout(c, "To download")
					continue
				}
				c.Expect(0, []string{"To download " + test.want + ", run kubectl coredump download " + c.Dumps[1].Name + " -n"}, "info", target)
			}
		})
	}
}

func TestTaskGetsNoFileOfAnotherPod(t *testing.T) {
	c := clustertest.New(t, Command)
	endOrders(c, clustertest.ExitCode, "").Spec.WorkloadName = crash.SharedWorkload
	c.File("search", "other.log", 2*time.Hour, nil).Spec.WorkloadName = crash.SharedWorkload
	c.File("orders", "own.log", 3*time.Hour, nil).Spec.WorkloadName = crash.SharedWorkload
	c.Expect(0, []string{"To download own.log"}, "info", "orders")
}

func TestOfferedDumpHidesOnlyTheHourlyLimit(t *testing.T) {
	for _, reason := range []spool.Reason{spool.ReasonRateLimit, spool.ReasonRepeated, spool.ReasonNoSpace} {
		c := clustertest.New(t, Command)
		addEvent(c, endOrders(c, fullJavaHeap, ""), coredump.FileRefusedReason, "heap dump a.hprof is not collected: "+reason.FileText())
		c.Expect(0, []string{reason.FileText()}, "info", "orders")
		c.Expect(0, []string{c.HeapDump("orders", 2*time.Hour, nil).Name}, "info", "orders")
		if quoted := strings.Contains(c.Out.String(), "An Event"); quoted == reason.IsHourly() {
			t.Errorf("info quotes the refusal %s although it offers a dump: %t, want the opposite:\n%s", reason, quoted, &c.Out)
		}
	}
}

func TestInfoListsTheRecordsOfAPodOnce(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Expect(0, nil, "info", endOrders(c, fullJavaHeap, "").Name)
	requests := strings.Join(c.Requests, "\n")
	if n := strings.Count(requests, "podcrashes?fieldSelector=spec.podName"); n != 1 {
		t.Errorf("info lists the records of the pod %d times, want once:\n%s", n, requests)
	}
}

func TestFileOfAnotherRunHidesOnlyTheAdviceForItself(t *testing.T) {
	for file, want := range map[string]bool{"gc.log": true, "erl_crash.dump": false} {
		c := clustertest.New(t, Command)
		endOrders(c, clustertest.ExitCode, "Crash dump is being written to: erl_crash.dump...done")
		c.File("orders", file, 2*time.Hour, nil)
		c.Expect(0, []string{"To download " + file}, "info", "orders")
		if strings.Contains(c.Out.String(), "To keep the next file erl_crash.dump") != want {
			t.Errorf("info prints\n%swant the advice to keep the report: %t", &c.Out, want)
		}
	}
}
