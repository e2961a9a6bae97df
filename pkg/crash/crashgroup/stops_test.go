// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestGroupOfStopsHasOnlyItsOwnCrashes(t *testing.T) {
	var groups []*Group
	for i, name := range []string{"loop", "stop"} {
		g := &Group{}
		g.Name, g.Spec.Workload = name, "deployment/shop"
		at := metav1.NewTime(time.Unix(0, 0).Add(time.Duration(i) * 5 * time.Minute))
		g.Status = v1alpha1.CrashGroupStatus{
			Rule: 5, Reason: "KeyError", Count: 1, FirstTime: at, LastTime: at, DuringStop: name == "stop",
			Frames: []v1alpha1.CrashFrame{{Function: "load", File: "main.py", Language: "python"}},
		}
		groups = append(groups, g)
	}
	groups[1].Earlier = []string{"loop"}
	if s := Publish(groups)[1].Status; !s.FirstTime.Equal(&s.LastTime) {
		t.Errorf("the group of stops lasts from %s to %s, want only the time of its crash", s.FirstTime, s.LastTime)
	}
}
