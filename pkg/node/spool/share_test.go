// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"fmt"
	"slices"
	"testing"
)

func TestP5_PodGetsHalfOfTheSlotsThatOthersLeave(t *testing.T) {
	s := open(t)
	for round := range 2 { // the second one needs the released slots
		var releases []func()
		got := make([]int, 5)
		for pod := range got {
			w, err := s.Create(fmt.Sprintf("%d-%s", round, hashUID(fmt.Sprint(pod))))
			must(t, err)
			for range 10 {
				release, ok, err := w.CaptureSlot(8)
				must(t, err)
				if ok {
					got[pod]++
					releases = append(releases, release)
				}
			}
			must(t, w.Close())
		}
		if want := []int{4, 2, 1, 1, 0}; !slices.Equal(got, want) {
			t.Errorf("in round %d, five pods got %v of 8 slots, want %v", round, got, want)
		}
		for _, release := range releases {
			release()
		}
	}
}
