// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashrun"
)

// deathTestRecords is the number of records in which another crash is searched among death tests.
const deathTestRecords = 200

// skipsDeathTests reports whether the latest records of a target omit the probable death tests of a
// pod that has another crash. They would hide that crash. A workload or a group never mixes death
// tests with other cores.
func (t *Target) skipsDeathTests() bool { return t.Latest > 0 && t.Workload == "" && t.Group == "" }

// withoutDeathTests removes the probable death tests of each pod that has another crash among the
// records. It reuses their memory.
func withoutDeathTests[R any](records []R, crashOf func(R) *v1alpha1.PodCrash) []R {
	crashed := map[string]bool{} // by the UID of the pod
	for _, r := range records {
		if c := crashOf(r); crashrun.IsCoreCrash(c) && !crash.MayBeDeathTest(&c.Spec) {
			crashed[c.Spec.PodUID] = true
		}
	}
	return slices.DeleteFunc(records, func(r R) bool {
		spec := &crashOf(r).Spec
		return crashed[spec.PodUID] && crash.MayBeDeathTest(spec)
	})
}
