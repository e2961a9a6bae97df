// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package compare

import (
	"slices"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestSelectDumps(t *testing.T) {
	crash := func(name, pod, buildID string, state v1alpha1.CoreState) (c v1alpha1.PodCrash) {
		c.Name = name
		c.Spec.PodName = pod
		c.Status.Core.State = state
		c.Status.Summary = &v1alpha1.CrashSummary{BuildID: buildID}
		return c
	}
	const stored = v1alpha1.CoreStored
	crashes := []v1alpha1.PodCrash{
		crash("1", "a", "old", v1alpha1.CoreMissing), crash("2", "a", "new", stored), crash("3", "a", "new", stored), crash("4", "b", "new", stored),
		crash("5", "c", "old", stored), crash("6", "a", "new", stored), crash("7", "d", "old", stored),
	}
	for program, want := range map[string][]string{"": {"2", "4", "3"}, "old": {"5", "7"}, "other": nil} {
		if got := selectDumps(crashes, program); !slices.Equal(got, want) {
			t.Errorf("%q: selected %v, want %v", program, got, want)
		}
	}
}
