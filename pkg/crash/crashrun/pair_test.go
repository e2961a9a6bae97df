// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashrun

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

func TestCoreOfARunBetweenTwoExitsIsInNoPair(t *testing.T) {
	start := time.Now()
	at := func(seconds time.Duration) metav1.Time { return metav1.NewTime(start.Add(seconds * time.Second)) }
	for name, end := range map[string]v1alpha1.ContainerExit{
		"probe": {Code: 137, Ending: v1alpha1.EndingLivenessProbe},
		"setup": {Code: 1, ErrorClass: "AuthenticationFailed"},
	} {
		end.StartTime = new(at(0))
		var exit, core v1alpha1.PodCrash
		exit.Spec.ContainerID = "containerd://first"
		exit.Spec.Process = v1alpha1.Process{Time: at(60), Exit: &end}
		exit.Status.Repeats = &v1alpha1.CrashRepeats{Count: 1, LastTime: at(200), Times: []metav1.Time{at(200)}}
		core.Spec.ContainerID = "containerd://second"
		core.Spec.Process = v1alpha1.Process{Time: at(100), PID: 1, Signal: 11, SignalName: "SIGSEGV"}
		if p := FindPair(&exit, []v1alpha1.PodCrash{core, exit}); p.Core != nil {
			t.Errorf("%s: the third run has the core of the second (leads: %t, gap: %s), want none", name, p.CoreLeads, p.Gap)
		}
	}
}

func TestDeathTestIsTheLastChoiceForAPair(t *testing.T) {
	start := time.Now()
	at := func(seconds time.Duration) metav1.Time { return metav1.NewTime(start.Add(seconds * time.Second)) }
	var exit, deathTest, bug v1alpha1.PodCrash
	exit.Spec.Process = v1alpha1.Process{Time: at(90), Exit: &v1alpha1.ContainerExit{Code: 8, StartTime: new(at(0))}}
	deathTest.Spec.Process = v1alpha1.Process{Time: at(40), PID: 9, Signal: 6, SignalName: "SIGABRT"}
	deathTest.Spec.WorkloadName = crash.SharedWorkload
	bug.Spec.Process = v1alpha1.Process{Time: at(20), PID: 7, Signal: 11, SignalName: "SIGSEGV"}
	if p := FindPair(&exit, []v1alpha1.PodCrash{exit, deathTest, bug}); p.Core == nil || p.Core.Spec.Process.PID != 7 {
		t.Errorf("FindPair returns the core %+v, want that of the bug", p.Core)
	}
}
