// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"testing"
	"time"
)

func TestFrequentCrashOfTheStableVersionIsKnown(t *testing.T) {
	stable := func(kind string, age, between time.Duration) *history {
		return newHistory(kind).version("v0", 60*day, 1).version("v1", age, 2).version("v2", 12*minute, 3).
			runs("v1", 2, age).runs("v2", 3, 12*minute).installed(41*day).
			crash("v1", every(between, age-6*minute, 18*minute)...).crash("v2", 3*minute)
	}
	expect(t, map[string]expectation{
		"worker":      {stable(deployment, 5*day, 3*minute), 0, "no new crash"},
		"StatefulSet": {stable(statefulSet, 5*day, hour), 0, "no new crash"},
		"Argo":        {stable(argo, 5*day, hour), 0, "no new crash"},
		"a weekend":   {stable(statefulSet, 3*day, hour), 1, "only for 2 days"},
	})
}
