// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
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
