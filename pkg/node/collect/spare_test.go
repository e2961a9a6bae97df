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

func TestHalfOfTheHourRemainsForNewCrashes(t *testing.T) {
	const logs = "run 1.log 2.log 3.log 4.log settle "
	const workers = "run a b c d e f g h i "
	const loop = "run a.json run b.json run c.json run d.json run e.json run f.json run g.json run "
	for name, test := range map[string]struct {
		perHour                string
		shared                 bool
		steps, collected, left string
	}{
		"run continues":       {"4", false, logs, "1.log 2.log", "3.log 4.log"},
		"unknown run":         {"2", false, "1.log 2.log settle", "1.log 2.log", ""},
		"report":              {"4", false, logs + "hs.log run settle", "1.log 2.log 4.log hs.log", "3.log"},
		"report with sidecar": {"4", true, logs + "hs.log run settle", "1.log 2.log 4.log hs.log", "3.log"},
		"one last try":        {"4", false, logs + "run settle restart settle run settle", "1.log 2.log 4.log", "3.log"},
		"end after a restart": {"4", false, logs + "restart settle run settle", "1.log 2.log 4.log", "3.log"},
		"newest file first":   {"1", false, "run 1.log 2.log hs.log run", "hs.log", "1.log 2.log"},
		"limit of one":        {"1", false, "run 1.log 2.log settle hour", "1.log 2.log", ""},
		"workers":             {"2", false, workers + "hour new", "a! b! i! new!", "c d e f g h"},
		"workers, restart":    {"2", false, workers + "restart hour new", "a! b! i! new!", "c d e f g h"},
		"loop with sidecar": {
			"10", true, loop + "hour h.json run i.json", "a.json b.json c.json d.json g.json h.json i.json", "e.json f.json",
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t)
				n.shared = test.shared
				n.annotate(coredump.CollectFilesAnnotation, "*.log")
				n.annotate(admission.KeyMaxPerHour, test.perHour)
				n.play(t, test.steps)
				n.expectNames(t, test.collected, test.left)
			})
		})
	}
}

func TestRetryWithoutASparePlaceChangesNoRuleOfRemoval(t *testing.T) {
	for name, test := range map[string]struct {
		refuse func(*node)
		left   string
	}{
		"own limit":              {(*node).useUpHour, "core3"},
		"limit of the namespace": {useUpNamespace, "core1 core3"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNode(t)
				test.refuse(n)
				n.play(t, "run core1 run restart")
				n.restart()
				<-time.After(time.Hour)
				n.annotate(admission.KeyMaxPerHour, "2")
				n.Admitter.Count(n.request().Pod.AdmissionPod(), spool.Outcome{Size: 1})
				n.play(t, "settle core2 run core3")
				n.expectNames(t, "core2!", test.left)
				if len(n.events) != 2 {
					t.Errorf("the Events are %q, want one for each refused core", n.events)
				}
			})
		})
	}
}

func TestRuntimeIsAskedOnlyWhileADumpWaitsForItsRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.useUpHour()
		for _, step := range []struct {
			steps string
			most  int64
		}{{"run unrelated.log", 0}, {"core", 62}, {"run settle", 1}} {
			n.play(t, step.steps)
			before := n.stateRequests.Load()
			n.runFor(t, time.Minute)
			if got := n.stateRequests.Load() - before; got > step.most {
				t.Errorf("after %q, the runtime gets %d requests a minute, want at most %d", step.steps, got, step.most)
			}
		}
	})
}
