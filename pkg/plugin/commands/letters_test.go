// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"testing"
	"time"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

func TestFunctionsKeepTheirLetters(t *testing.T) {
	c := clustertest.New(t, Command)
	frame := stacktrace.Frame{Function: "計算", File: "/app/a.py", Line: 1, Language: stacktrace.Python}
	trace := &logtrace.Trace{Error: "KeyError", Frames: []stacktrace.Frame{frame}}
	record := clustertest.Death{Code: 1, Trace: trace}.Record(c.Crash("pay-0", time.Hour, clustertest.Limited))
	if got, want := record.Status.Summary.Frames[0].Function, `\u8a08\u7b97`; got != want {
		t.Errorf("the record has the function %q, want %q, which determines its group", got, want)
	}
	c.Expect(0, []string{"計算"}, "info", "pay-0")
	c.Expect(0, []string{"計算"}, "list")
}
