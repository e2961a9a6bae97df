// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashrun"
)

// nodeExits is like exits, but adds no record if a node would let the core stand for the end.
func (l doubleLoop) nodeExits(first, last int) {
	e, _ := l.evidence(first)
	p := &l.Crashes[0].Spec.Process
	dumped := startOfRun(first).Add(time.Duration(l.coreAt)*time.Second + time.Duration(p.DumpMilliseconds)*time.Millisecond)
	if crashrun.SoonAfterDump(dumped, e.Finished) && (!crashrun.IsIncidental(p) || crash.ExitSignal(e.Code).Fatal()) {
		e.Dumped = true
		e.DumpTime = dumped
	}
	if e.Conclude().IsCrash() {
		l.exits(first, last)
	}
	l.end(last)
}

func TestOverviewAndAnswerAgreeAboutTwoFailures(t *testing.T) {
	ends := map[string]twoFailures{
		"exit-1": {code: 1, log: scriptError}, "setting": {code: 1, log: noSetting},
		"killed-137": {code: 137, killed: true}, "killed-0": {killed: true},
		"never-ready":  {code: 137, killed: true, neverReady: true},
		"killed-panic": {code: 2, log: stopPanic, killed: true}, "panic": {code: 2, log: stopPanic},
	}
	for endName, row := range ends {
		for editName, edit := range map[string]func(*v1alpha1.PodCrash){"child": nil, "entered": entered} {
			for _, at := range []int{5, 60, 117} {
				for when, change := range map[string]func(doubleLoop){
					"first-run":  func(doubleLoop) {},
					"late":       func(l doubleLoop) { l.cores(1, 8); l.nodeExits(1, 3); l.nodeExits(4, 8); l.end(10) },
					"cores-wait": func(l doubleLoop) { l.cores(1, 6); l.nodeExits(1, 6); l.nodeExits(7, 8) },
					"exits-wait": func(l doubleLoop) { l.cores(1, 6); l.cores(7, 8); l.nodeExits(1, 5); l.end(8) },
					"next-core":  func(l doubleLoop) { l.cores(1, 1) },
				} {
					row.coreAt = at
					row.edit = edit
					t.Run(fmt.Sprint(endName, "/", editName, "/", at, "/", when), func(t *testing.T) {
						l := newLoopWithoutRecords(t, row)
						l.cores(0, 0)
						l.nodeExits(0, 0)
						change(l)
						one := l.ask("info", cart)
						l.Run("info")
						_, line, _ := strings.Cut(l.Out.String(), cart+": ")
						first, _, _ := strings.Cut(one.text, "\n")
						overviewHasCore := strings.HasPrefix(line, childTitle)
						answerHasCore := strings.HasPrefix(strings.TrimPrefix(first, cart+": "), childTitle)
						if other := otherCrash.FindString(one.text); other != "" {
							t.Errorf("info prints\n%swant both failures in one answer, without %q", one.text, other)
						}
						if overviewHasCore != answerHasCore {
							t.Errorf("the overview and the answer name different causes:\n%s\n%s", &l.Out, one.text)
						}
					})
				}
			}
		}
	}
}
