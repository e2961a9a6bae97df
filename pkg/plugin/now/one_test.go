// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package now

import (
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestOnlyTheOverdueJobIsKilledAtItsDeadline(t *testing.T) {
	s := State{overdueJob: "overdue"}
	for _, test := range []struct {
		job    string
		ending v1alpha1.Ending
		want   bool
	}{
		{"overdue", v1alpha1.EndingDeadline, true},
		{"overdue", v1alpha1.EndingEvicted, false},
		{"earlier", v1alpha1.EndingDeadline, false},
	} {
		c := &v1alpha1.PodCrash{}
		c.Spec.Owner = &v1alpha1.OwnerReference{Kind: "Job", UID: test.job}
		c.Spec.Process.Exit = &v1alpha1.ContainerExit{Ending: test.ending}
		if got := s.KilledAtDeadline(c); got != test.want {
			t.Errorf("KilledAtDeadline for %s of the %s Job returns %t, want %t", test.ending, test.job, got, test.want)
		}
	}
}
