// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"
	"time"
)

// A child crashes five seconds into each run, and the program panics two minutes later. The first
// run has shown that the program survives that.
func TestChildOfTheNextRunDoesNotExplainThePreviousPanic(t *testing.T) {
	for _, wait := range []time.Duration{2 * time.Second, 9 * time.Second, 15 * time.Second, time.Minute} {
		t.Run(wait.String(), func(t *testing.T) {
			l := newDoubleLoop(t, twoFailures{coreAt: 5, code: 2, log: stopPanic})
			l.cores(1, 1)
			l.Elapsed += wait
			for _, args := range [][]string{{"info"}, {"info", cart}} {
				l.Run(args...)
				if !strings.Contains(l.Out.String(), cart+": Go panic") {
					t.Errorf("%s prints\n%swant the panic as the title", args, &l.Out)
				}
			}
		})
	}
}

// The program has survived a crash in its first run, and ends because of it in the second one.
func TestSurvivedCrashCanEndALaterRun(t *testing.T) {
	l := newDoubleLoop(t, twoFailures{coreAt: 5, code: 1, log: scriptError})
	l.coreAt = 118
	l.cores(1, 1)
	l.end(1)
	l.Expect(0, []string{cart + ": " + childTitle}, "info")
	l.Expect(0, []string{cart + ": " + childTitle}, "info", cart)
}
