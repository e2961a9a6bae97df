// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
)

func TestHeapLimitOfNodeIsAdvisedWithoutThePercentage(t *testing.T) {
	for option, want := range map[string]bool{"--max-old-space-size-percentage=95": true, "--no-warnings": false} {
		c := clustertest.New(t, Command)
		end := endWithSpec(t, c, clustertest.OOMKill, "", "env: [{name: NODE_OPTIONS, value: "+option+"}]")
		end.Spec.Process.Exit.Memory = &v1alpha1.MemoryUsage{
			Samples:   []v1alpha1.MemorySample{{MillisecondsBeforeExit: 60_000, Anonymous: 500 << 20}, {Anonymous: 510 << 20}},
			OtherHeap: &v1alpha1.HeapProfile{Language: string(stacktrace.JavaScript)},
		}
		for _, target := range []string{end.Name, "group/" + crashgroup.Name(end)} {
			c.Expect(0, []string{"--max-old-space-size=256"}, "info", target)
			if strings.Contains(c.Out.String(), "Remove --max-old-space-size-percentage") != want {
				t.Errorf("with %s, info %s must advise to remove the percentage: %t\n%s", option, target, want, &c.Out)
			}
		}
	}
}

func TestFaultOfThePodOrTheNodeHasItsRemedy(t *testing.T) {
	const lacks = "The processor of the node node-1 lacks this instruction"
	for _, test := range []struct {
		signal       string
		summary      v1alpha1.CrashSummary
		want, absent string
	}{
		{"SIGILL", v1alpha1.CrashSummary{ErrorKind: v1alpha1.ErrorMissingInstruction}, lacks + ". Run", "stripped"},
		{"SIGILL", v1alpha1.CrashSummary{ErrorKind: v1alpha1.ErrorMissingInstruction, InstructionSet: "AVX"}, lacks + " of AVX.", "stripped"},
		{"SIGILL", v1alpha1.CrashSummary{ErrorKind: v1alpha1.ErrorTrap}, "stripped", lacks},
		{"SIGBUS", v1alpha1.CrashSummary{Code: cause.NoPage, MappedFile: "/dev/shm/batch"}, "emptyDir with the medium Memory", lacks},
		{"SIGBUS", v1alpha1.CrashSummary{Code: cause.NoPage, MappedFile: "/data/index"}, "stripped", "emptyDir"},
	} {
		c := clustertest.New(t, Command)
		core := c.Crash("orders", time.Hour, clustertest.Limited)
		core.Spec.Process.SignalName = test.signal
		core.Status.Summary = &test.summary
		core.Status.Summary.Frames = []v1alpha1.CrashFrame{{Module: "/app/server", Address: "0x1", Offset: "0x1"}}
		crash.SetGroup(core)
		for _, target := range []string{core.Name, "group/" + crashgroup.Name(core)} {
			c.Expect(0, []string{test.want}, "info", target)
			if strings.Contains(c.Out.String(), test.absent) {
				t.Errorf("info %s must not say %q:\n%s", target, test.absent, &c.Out)
			}
		}
	}
}
