// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
)

const (
	exitOnError = "-XX:+ExitOnOutOfMemoryError"
	raiseHeap   = "or raise -Xmx and the container's limit by the same amount"
)

func TestHeapLimitOfTheSpecNeedsNoPod(t *testing.T) {
	const plain = "java.lang.OutOfMemoryError"
	for name, test := range map[string]struct {
		limit, ofDump, read int64 // in MiB
		uncertain           bool
		title               string
	}{
		"proven":                     {limit: 64, ofDump: 64, title: "Java heap is full: 53 of 64 MiB in "},
		"uncertain":                  {limit: 64, uncertain: true, title: "Java heap is full: 53 of 61 MiB of its objects in "},
		"read from the process":      {limit: 512, read: 70, title: "Java heap is full: 53 of 70 MiB in "},
		"one huge allocation":        {limit: 128, title: plain},
		"overridden":                 {limit: 16, uncertain: true, title: plain},
		"dump before a larger limit": {limit: 96, ofDump: 64, title: plain},
		"only in another pod":        {ofDump: 64, title: plain},
	} {
		t.Run(name, func(t *testing.T) {
			q := newFullQueue(t, fullJavaHeap, heapSpace)
			s := &q.crash.Spec
			s.Process.Exit.Memory.OtherHeap.Limit = test.read << 20
			s.JavaHeapLimit = test.limit << 20
			s.JavaHeapLimitUncertain = test.uncertain
			q.dump.Spec.JavaHeapLimit = test.ofDump << 20
			q.Expect(0, []string{"orders: " + test.title}, "info", "orders")
		})
	}
}

func TestOnlyAnErrorAboutTheHeapGetsAdviceAboutXmx(t *testing.T) {
	for message, want := range map[string]string{
		"Java heap space":            raiseHeap,
		"GC overhead limit exceeded": raiseHeap,
		"Metaspace":                  "If the error names a limit of the runtime, raise it.",
	} {
		q := newFullQueue(t, fullJavaHeap, "java.lang.OutOfMemoryError: "+message)
		q.Expect(0, []string{want}, "info", "orders")
		q.Expect(0, []string{want}, "info", "group/"+crashgroup.Name(q.crash))
	}
}

func TestJVMThatSurvivesItsError(t *testing.T) {
	const had = "the JVM had an OutOfMemoryError"
	const full = had + ": 53 of 64 MiB in " + queue
	for name, test := range map[string]struct {
		change      func(fullQueue)
		title       string
		raise, exit bool
	}{
		"full heap":           {func(fullQueue) {}, full, true, true},
		"one huge allocation": {func(q fullQueue) { q.dump.Spec.JavaHeapLimit = 1 << 30 }, had, false, true},
		"unknown limit":       {func(q fullQueue) { q.dump.Spec.JavaHeapLimit = 0 }, had, false, true},
		"half of the container": {func(q fullQueue) {
			q.dump.Spec.JavaHeapLimit = 0
			q.dump.Spec.Process.Memory = &v1alpha1.CrashMemory{Limit: 100 << 20}
		}, had + ": 53 of 61 MiB of its objects in " + queue, true, true},
		"has the option": {func(q fullQueue) {
			q.Pod("orders", 2*time.Hour, true).Spec.Containers[0].Args = []string{exitOnError}
		}, full, true, false},
		"has crashed": {func(q fullQueue) { endOrders(q.Cluster, fullJavaHeap, heapSpace) }, full, false, false},
		"from jcmd":   {func(q fullQueue) { q.found.OutOfMemory = false }, "from the volume dumps", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			q := newFullQueue(t, fullJavaHeap, heapSpace)
			q.Crashes = nil
			q.dump.Spec.JavaHeapLimit = 64 << 20
			test.change(q)
			q.Expect(0, []string{test.title + "\n", "java_pid1.hprof"}, "info", q.dump.Name)
			for _, command := range []string{"info", "info --all", "info --facts", "report -o markdown", "report"} {
				q.Expect(0, strings.Split(test.title, ": ")[:1], append(strings.Fields(command), q.dump.Name)...)
				out := q.Out.String()
				if strings.Contains(out, "-Xmx") != test.raise || strings.Contains(out, "ExitOnOutOfMemoryError") != test.exit {
					t.Errorf("%s prints this; want -Xmx: %t, and %s: %t\n%s", command, test.raise, exitOnError, test.exit, out)
				}
			}
		})
	}
}

func TestRolloutThatRevealsAnOutOfMemoryErrorIsNotUndone(t *testing.T) {
	for name, test := range map[string]struct {
		newImage, otherOption, onRequest, newDump, otherError, undo bool
	}{
		"follows the advice":       {},
		"new image":                {newImage: true, undo: true},
		"another option":           {otherOption: true, undo: true},
		"dump from jcmd":           {onRequest: true, undo: true},
		"dump of the new revision": {newDump: true, undo: true},
		"another error":            {otherError: true, undo: true},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			u := c.RollingUpdate()
			next := &u.New.Spec.Containers[0]
			next.Env = []corev1.EnvVar{{Name: "JAVA_TOOL_OPTIONS", Value: choose(test.otherOption, "-Xmx8m", exitOnError)}}
			next.Image = choose(test.newImage, next.Image, u.Old.Spec.Containers[0].Image)
			dumped := choose(test.newDump, u.New, u.Old)
			dump := c.HeapDump(dumped.Name, 30*time.Hour, nil)
			clustertest.InPod(dumped, &dump.ObjectMeta, &dump.Spec)
			dump.Status.Summary = &v1alpha1.CrashSummary{Heap: &v1alpha1.HeapProfile{
				Language: "java", JavaDump: &v1alpha1.JavaDump{OutOfMemory: !test.onRequest},
			}}
			check := func(command string) {
				t.Helper()
				c.Run(command, cart)
				out := c.Out.String() + c.Err.String()
				wantsCommand := test.undo && command != "gate" // which never prints it
				if strings.Contains(out, undoCart) != wantsCommand || strings.Contains(out, "had an OutOfMemoryError too") == test.undo {
					t.Errorf("%s prints this; want a rollback: %t, or else the reason against it\n%s", command, test.undo, out)
				}
			}
			death := choose(test.otherError, clustertest.KeyError, fullJavaHeap)
			ages := []time.Duration{19, 18, 17, 15, 11, 6, 1}
			for _, age := range ages {
				c.End(u.New, death.Code, age*time.Minute, "bye")
			}
			check("info") // without records of the exits
			for _, age := range ages {
				crash := death.Record(c.Crash(u.New.Name, age*time.Minute, clustertest.Limited))
				crash.Spec.Process.Exit.StartTime.Time = crash.LastTime().Add(-2 * time.Second)
				clustertest.InPod(u.New, &crash.ObjectMeta, &crash.Spec)
			}
			check("info")
			check("gate")
		})
	}
}

func choose[T any](condition bool, then, otherwise T) T {
	if condition {
		return then
	}
	return otherwise
}
