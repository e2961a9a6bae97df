// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/spool"
)

// newJob returns a node that collects logs, and on which other pods have used the first counts.
func newJob(t *testing.T, perHour string, used int) *node {
	t.Helper()
	n := newNode(t)
	n.annotate(coredump.CollectFilesAnnotation, "*.log")
	n.annotate(admission.KeyMaxPerHour, perHour)
	for range used {
		n.FileAdmitter.Count(n.request().Pod.AdmissionPod(), spool.Outcome{Size: 1})
	}
	return n
}

func TestFilesOfAFailedRunHaveASecondCount(t *testing.T) {
	const three = "run 1.log 2.log 3.log "
	const six = "1.log 2.log 3.log 4.log 5.log 6.log"
	for name, test := range map[string]struct {
		perHour                string
		used                   int
		shared                 bool
		steps, collected, left string
	}{
		"failure":             {"4", 4, false, three + "fail", "2.log 3.log", "1.log"},
		"success":             {"4", 4, false, three + "run settle", "", "1.log 2.log 3.log"},
		"run continues":       {"4", 4, false, "run fail 1.log settle", "", "1.log"},
		"unknown run":         {"4", 4, false, "1.log run fail settle", "", "1.log"},
		"refused before":      {"4", 4, false, three + "settle fail", "2.log 3.log", "1.log"},
		"both counts":         {"6", 0, false, "run " + six + " settle settle fail", six, ""},
		"earlier success":     {"4", 4, false, "run 1.log settle run 2.log fail settle", "2.log", "1.log"},
		"restart before":      {"10", 10, false, "run " + six + " settle settle restart settle settle fail", six[6:], "1.log"},
		"restart after":       {"4", 4, false, three + "fail restart settle", "2.log 3.log", "1.log"},
		"newest of each run":  {"4", 4, false, three + "fail 4.log 5.log fail 6.log fail 7.log fail", "2.log 3.log 5.log 6.log", "1.log 4.log 7.log"},
		"newest is not open":  {"1", 1, false, "run " + six + " fail settle", "6.log", "1.log 2.log 3.log 4.log 5.log"},
		"newest settles last": {"1", 1, true, three + "fail 4.log settle", "3.log", "1.log 2.log 4.log"},
		"other dumps":         {"1", 0, false, "run a b c.hprof fail settle", "a!", "b c.hprof"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newJob(t, test.perHour, test.used)
				n.shared = test.shared
				n.play(t, test.steps)
				n.expectNames(t, test.collected, test.left)
			})
		})
	}
}

func TestSecondCountKeepsTheOtherLimits(t *testing.T) {
	for want, change := range map[spool.Reason]func(*node){
		spool.ReasonNoSpace:  func(n *node) { n.Config.MaxBytes = 1 },
		spool.ReasonTooLarge: func(n *node) { n.Config.MaxSize = 1 },
		spool.ReasonOptedOut: func(n *node) { n.annotate(admission.KeyCapture, admission.Disabled) },
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newJob(t, "1", 1)
			change(n)
			n.play(t, "run 1.log fail")
			n.expectNames(t, "", "1.log")
			n.expectEvent(t, string(want))
		})
	}
}

func TestRefusedFilesCostFewRequestsToTheRuntime(t *testing.T) {
	for end, most := range map[string]int64{"": 31, "run": 0, "fail": 0} {
		synctest.Test(t, func(t *testing.T) {
			n := newJob(t, "1", 1)
			n.play(t, "run 1.log 2.log settle "+end+" settle")
			before := n.stateRequests.Load()
			n.runFor(t, 30*time.Second) // before the next retry
			if got := n.stateRequests.Load() - before; got > most {
				t.Errorf("after %q, the runtime gets %d requests in 30 seconds, want at most %d", end, got, most)
			}
		})
	}
}
