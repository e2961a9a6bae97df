// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"strconv"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// oldLoop returns a record that is stored at a time, and delays repeats for half an hour. The clock
// of its node is ahead by a duration.
func oldLoop(at time.Time, ahead time.Duration) *v1alpha1.PodCrash {
	c := crashOf("old", at.Add(ahead), "parse")
	c.ResourceVersion = strconv.FormatInt(at.UnixNano(), 10)
	c.Status.Core.State = v1alpha1.CoreMissing
	c.Status.RepeatDelaySeconds = 1800
	c.Status.RepeatsDueTime = new(metav1.NewTime(at.Add(ahead + 30*time.Minute)))
	return c
}

func TestOldLoopIsActiveWhileRepeatsCanWait(t *testing.T) {
	before := oldLoop(noon.Add(-30*time.Minute), 0)
	for name, crashes := range map[string][]*v1alpha1.PodCrash{
		"in order":            {before, oldLoop(noon, 0)},
		"in reverse":          {oldLoop(noon, 0), before},
		"later crash":         {oldLoop(noon, 0), crashOf("old", noon.Add(time.Minute), "parse")},
		"group without delay": {crashOf("old", noon.Add(-time.Hour), "parse"), oldLoop(noon, 0)},
		"wrong clock":         {oldLoop(noon, day)},
	} {
		var s Set
		add(&s, crashes...)
		for after, want := range map[time.Duration]bool{30 * time.Minute: true, 32 * time.Minute: false} {
			if got := Assess(Publish(s.Groups())[0], noon.Add(after)).Active; got != want {
				t.Errorf("%s: after %v, Active = %t, want %t", name, after, got, want)
			}
		}
	}
}

func TestBugDoesNotEndWhileRepeatsCanWait(t *testing.T) {
	first := noon.Add(-2 * time.Minute)
	crashes := []*v1alpha1.PodCrash{oldLoop(first, 0), oldLoop(noon, 0), crashOf("new", noon.Add(time.Second), "render")}
	for after, want := range map[time.Duration]bool{29 * time.Minute: false, time.Hour: true} {
		if _, endedWith := claims(t, nil, first, noon.Add(after), crashes...); (endedWith != "") != want {
			t.Errorf("after %v, the bug has ended with %q, want a version: %t", after, endedWith, want)
		}
	}
}
