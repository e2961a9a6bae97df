// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"fmt"
	"testing"
	"time"

	"example.io/coredump/pkg/util/duration"
)

func TestVersionThatAlwaysExitsAfterMinutesIsReportedOnceAtTheThirdCrash(t *testing.T) {
	for _, run := range []time.Duration{6 * time.Minute, 17 * time.Minute, 50 * time.Minute, 85 * time.Minute} {
		t.Run(run.String(), func(t *testing.T) {
			s := newShop(t)
			s.rollOut("1.1.0")
			for crashes := 1; crashes <= 20; crashes++ {
				s.exit(0, run, "checkout")
				if crashes == 3 {
					s.expectNoBlame("Crash loop|three times|had run for " + duration.Words(run) +
						"|Changed " + duration.Words(3*run) + " ago: image 1.0.0 → 1.1.0")
				}
				s.expect()
			}
		})
	}
}

func TestSlowExitsCountForEachContainer(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	for i := range 5 {
		s.expect()
		s.exit(0, 17*time.Minute, "checkout")
		s.Locked(func() { s.Crashes[i].Spec.PodUID = fmt.Sprint(i % 2) })
	}
	if s.notify(); len(s.messages) != 1 {
		t.Errorf("the running process has the messages %q, want one", s.messages)
	}
}

func TestSlowExitsOfAnOldVersionOrAKnownGroupAreSilent(t *testing.T) {
	s := newShop(t)
	for range 2 {
		for range 4 {
			s.exit(0, 17*time.Minute, "checkout")
			s.expect()
		}
		s.wait(2 * day)
		s.rollOut("1.1.0")
	}
}

func TestSlowLoopGetsASecondMessageForTheRollback(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	s.slowLoop(3*time.Minute, 3*time.Minute, 2, "checkout")
	s.expectNoBlame("three times|image 1.0.0 → 1.1.0")
	s.slowLoop(3*time.Minute, 3*time.Minute, 2, "checkout")
	s.expect("since 1.1.0|--to-revision=1")
}
