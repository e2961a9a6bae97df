// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrecord

import (
	"slices"
	"testing"

	"example.io/coredump/pkg/node/spool"
)

func TestFoldedRecordDescribesAllItsCrashes(t *testing.T) {
	f := newFixture(t)
	for _, stopping := range [][]bool{{true, true, true}, {true, false, true}, {false, true, true}} {
		var files []*file
		for i, micros := range []int64{1000, 30_000_000, 2000} {
			_, c := f.crashed(t, "parse", spool.ReasonRateLimit)
			c.Container.PodDeleting = stopping[i]
			c.Outcome.HoldMicros = micros
			files = append(files, newFile(c))
		}
		for _, repeat := range files[1:] {
			files[0].add(repeat)
		}
		want := !slices.Contains(stopping, false)
		if p := files[0].Crash.Spec.Process; p.PodStopping != want || p.DumpMilliseconds != 30_000 {
			t.Errorf("for %v, podStopping is %t and the dump has %d ms, want %t and the longest dump of 30 seconds",
				stopping, p.PodStopping, p.DumpMilliseconds, want)
		}
	}
}
