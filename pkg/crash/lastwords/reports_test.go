// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace"
)

func TestReportedFailuresHaveTheirLineClassAndTrace(t *testing.T) {
	wanted := map[string]struct{ line, class, err, function string }{
		"verdaccio.address":  {line: "invalid address"},
		"rich.handled":       {line: "the ledger does not balance"},
		"prometheus.field":   {line: "field scrape_config not found", class: "invalid configuration"},
		"prometheus.missing": {line: "open missing.yml", class: "file not found"},
		"spring.placeholder": {"orders.queue", "missing setting", "java.lang.IllegalArgumentException", "Shop.main"},
		"spring.bean":        {"getenv", "", "java.lang.NullPointerException", "shop.Shop$Mailer.readHost"},
		"gunicorn.boot":      {"billing_plugin", "missing module", "ModuleNotFoundError", "<module>"},
		"uvicorn.startup":    {"ranking.json", "file not found", "FileNotFoundError", "load_model"},
	}
	for _, s := range readSamples(t, "reports") {
		want := wanted[s.Failure]
		w := OfExit(s.log, s.Exit, s.End)
		if w.Lines == nil || !strings.Contains(w.Lines[0], want.line) || w.Class.Text() != want.class {
			t.Errorf("%s: the words are %+v, want %q first, and the class %q", s.Failure, w, want.line, want.class)
		}
		trace := Trace(s.log, s.End)
		if trace == nil && want.err == "" {
			continue
		}
		isWanted := func(f stacktrace.Frame) bool { return f.Function == want.function }
		if trace == nil || !trace.Logged || trace.Error != want.err || !slices.ContainsFunc(trace.Frames, isWanted) {
			t.Errorf("%s: the trace is %+v, want the logged error %q in %q", s.Failure, trace, want.err, want.function)
		}
	}
}
