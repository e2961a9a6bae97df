// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/node/spool"
)

func TestLostCoreIsSuppressedButNotASecondCrash(t *testing.T) {
	const (
		suppressed = `suppressed_total{namespace="shop",reason="file-changed"}`
		crashes    = `crashes_total{namespace="shop",signal="SIGSEGV",workload="pod/web-0"}`
		captures   = `captures_total{mode="pipe",result="suppressed"}`
	)
	for name, test := range map[string]struct {
		collected *spool.Collected
		crashes   float64
		note      string
	}{
		"pipe":      {nil, 0, "SIGSEGV in /app/server (container app): no core dump kept: "},
		"core file": {&spool.Collected{Volume: "v", File: "core"}, 1, "core in the volume v: no core dump kept: "},
		"heap dump": {&spool.Collected{Volume: "v", File: "a", Format: "hprof"}, 0, "a in the volume v: no heap dump kept: "},
	} {
		t.Run(name, func(t *testing.T) {
			emptyTables(t)
			r, events := newReporter()
			c := newTestCrash()
			c.Meta.Collected = test.collected
			c.Meta.Snapshot = name == "heap dump"
			c.Outcome.Suppressed = spool.ReasonFileChanged
			want := map[string]float64{suppressed: 1, crashes: test.crashes, captures: 0}
			for series := range want {
				want[series] += value(t, series)
			}
			r.CoreLost(t.Context(), c)
			for series, n := range want {
				if got := value(t, series); got != n {
					t.Errorf("%s = %v, want %v", series, got, n)
				}
			}
			note := test.note + spool.ReasonFileChanged.Text()
			if got := events.take(); len(got) != 1 || got[0].reason != "CoreDumpSuppressed" || !strings.HasPrefix(got[0].note, note) {
				t.Errorf("the Events are %+v, want one CoreDumpSuppressed with %q", got, note)
			}
		})
	}
}
