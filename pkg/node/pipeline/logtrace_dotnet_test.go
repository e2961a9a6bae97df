// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"bytes"
	"testing"

	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

func TestLogExplainsCoreOfProgramThatContainsDotNet(t *testing.T) {
	for fields, want := range map[string]bool{`{"dotNet":"/app/shop",`: true, `{`: false} {
		f := newFixture(t)
		f.recordExits(t, &fakeRuntime{}, "System.FormatException")
		w, crash := f.begin(t)
		f.Decide(t.Context(), crash)
		stacks := bytes.ReplaceAll(runtimeReport(t), []byte("/opt/libcoreclr.so"), []byte("/app/shop"))
		must(t, w.WriteFile(spool.TraceFile, append([]byte(fields), stacks[1:]...)))
		c, err := publish.Load(f.end(t, w, crash, outcomeOf(f.Traced(t.Context(), crash))))
		must(t, err)
		if got := c.PodCrash().Status.Summary.Text; (got == "System.FormatException in render") != want {
			t.Errorf("with the report %s, the crash is %q, want the exception in the log: %t", fields, got, want)
		}
	}
}
