// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// The old group does not show whether its errors had the same code.
func TestMorePreciseTypeIsCertainOnlyInTheSameVersion(t *testing.T) {
	record := func(trace *logtrace.Trace) *v1alpha1.PodCrash {
		c := &v1alpha1.PodCrash{}
		c.Spec.Process.Exit = &v1alpha1.ContainerExit{Code: 1}
		crash.SetExit(c, trace)
		return c
	}
	stack := []stacktrace.Frame{{Function: "load", File: "/app/a.js", Language: stacktrace.JavaScript}}
	old := &logtrace.Trace{Error: "Error", Frames: stack}
	today := &logtrace.Trace{Error: "Error: open EACCES", Frames: stack, Earlier: old}
	for image, uncertain := range map[string]bool{"v1": false, "v2": true} {
		if s := afterUpgrade(record(old), record(today), image); len(s.RelatedGroups) != 1 || s.PastUncertain != uncertain {
			t.Errorf("in %s, the group is %+v, want a past that is uncertain: %t", image, s, uncertain)
		}
	}
}
