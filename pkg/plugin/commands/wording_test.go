// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
)

// markHelper applies an annotation that names the innermost function.
func markHelper(stack []stacktrace.Frame) { stack[0].Role = string(v1alpha1.FrameHelper) }

func TestOnlyAnotherGroupIsAnotherCrash(t *testing.T) {
	const why = "ValueError: no rates"
	for name, test := range map[string]struct {
		change  func(recorded []stacktrace.Frame)
		another bool
	}{
		"same stack":       {func([]stacktrace.Frame) {}, false},
		"another caller":   {func(f []stacktrace.Frame) { f[1].Function = "load_fees" }, false},
		"another function": {func(f []stacktrace.Frame) { f[0].Function = "parse" }, true},
		"annotated helper": {markHelper, false},
		"annotated helper of another caller": {func(f []stacktrace.Frame) {
			markHelper(f)
			f[1].Function = "load_fees"
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			r := endFirstRun(clustertest.New(t, Command), 1, "Traceback (most recent call last):",
				`  File "/app/pay.py", line 30, in <module>`, `  File "/app/pay.py", line 18, in load_rates`,
				`  File "/app/pay.py", line 4, in insist`, why)
			trace := lastwords.Trace([]byte(r.log), r.end.FinishedAt.Time)
			test.change(trace.Frames)
			r.record(clustertest.Death{Code: 1, Reason: "Error", Trace: trace}, why)
			if r.Expect(0, nil, "info", pay); strings.Contains(r.Out.String(), "Another crash") != test.another {
				t.Errorf("info prints this, want two crashes: %t\n%s", test.another, &r.Out)
			}
		})
	}
}

// Nodes of release 0.5.0 do not add the signal to the title.
func TestOlderTitleIsNotAnotherCrash(t *testing.T) {
	const why = "12:00:00 UTC - mysqld got signal 11 ;"
	r := endFirstRun(clustertest.New(t, Command), 2, why)
	r.record(clustertest.Death{Code: 2, Reason: "Error"}, why)
	r.Expect(0, nil, "info", pay)
	expectWithout(r.Cluster, "Another crash")
}

// An earlier rule for groups has ignored the class.
func TestExitWithoutTheRecordedClassIsAnotherCrash(t *testing.T) {
	r := endFirstRun(clustertest.New(t, Command), 1, "FATAL no rates")
	record := r.record(clustertest.Death{Code: 1, Reason: "Error"}, "FATAL connection refused")
	record.Spec.Process.Exit.ErrorClass = "ConnectionRefused"
	crash.SetExit(record, nil)
	r.Expect(0, []string{"Another crash: exit code 1: connection refused"}, "info", pay)
}

func TestInitContainerGetsTheAdviceForAFullHeap(t *testing.T) {
	for _, init := range []bool{false, true} {
		c := clustertest.New(t, Command)
		death := traced(134, stacktrace.DotNet, "System.OutOfMemoryException")
		end := endWithSpec(t, c, death, "", "")
		end.Spec.Process.Exit.Init = init
		crash.SetExit(end, death.Trace)
		c.Expect(0, []string{"DOTNET_DbgEnableMiniDump"}, "info", end.Name)
	}
}

func TestAdviceDoesNotDependOnTheNameOfARelease(t *testing.T) {
	for _, release := range []string{"shop", "snapshot-api"} {
		c := clustertest.New(t, Command)
		crashingUpdate(c).Deployment.Annotations = map[string]string{"meta.helm.sh/release-name": release}
		for i := range c.Crashes {
			end := clustertest.Death{Code: 143, Reason: "Error"}.Record(&c.Crashes[i])
			end.Spec.Process.Exit.Ending = v1alpha1.EndingLivenessProbe
			crash.SetExit(end, nil)
			end.Status.Log = v1alpha1.LogStored
			c.Logs[end.Name] = &v1alpha1.PodCrashLog{Lines: []string{"Liveness probe failed: HTTP probe failed with statuscode: 500"}}
		}
		for _, name := range []string{c.Crashes[0].Name, "group/" + crashgroup.Name(&c.Crashes[0])} {
			c.Expect(0, []string{"helm history " + release}, "info", name)
		}
	}
}

func TestAnsweredProbeKeepsTheAdviceAboutAMissingCore(t *testing.T) {
	c := clustertest.New(t, Command)
	end := withLog(c, time.Hour, "Liveness probe failed: HTTP probe failed with statuscode: 500")
	end.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: 139, Ending: v1alpha1.EndingLivenessProbe}
	crash.SetExit(end, nil)
	end.Status.Core.Reason = crash.ReasonNotCapturing
	c.Expect(0, []string{"This record has no core"}, "info", end.Name)
}
