// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"strings"
	"testing"
	"time"
)

func TestPythonErrorIsHandledIfWorkFollows(t *testing.T) {
	const trace = pythonBegin + "\n" + `  File "/app/main.py", line 3, in <module>` + "\nKeyError: 1"
	for name, test := range map[string]struct {
		heading, after string
		pause          time.Duration // before each line after the trace
		want           bool
	}{
		"nothing follows":     {"ERROR:root:poll failed, will retry", "", 0, false},
		"work follows":        {"ERROR:root:no tracing", "processed 1\nprocessed 2\nFATAL no database", 5 * time.Second, true},
		"much work follows":   {"", strings.Repeat("processed\n", 12), time.Second, true},
		"a thread continues":  {"", strings.Repeat("heartbeat\n", 4), 2 * time.Second, false},
		"the heading says so": {"ERROR:root:poll failed, will retry", "got SIGTERM, stopping", 0, true},
		"it cannot continue":  {"ERROR:root:cannot continue after retry 5", "bye", 0, false},
		"a warning precedes":  {"WARNING:root:retrying", "bye", 0, false},
		"threads end at once": {"", "processed 1\nprocessed 2\nprocessed 3", time.Millisecond, false},
		"a slow shutdown":     {"", "stopping workers\nclosing the pool\nerror in flush\nbye", 5 * time.Second, false},
	} {
		var f Finder
		age := 40 * time.Second
		for line := range strings.SplitSeq(test.heading+"\n"+trace, "\n") {
			f.Add(1, []byte(line), age)
		}
		for line := range strings.SplitSeq(test.after, "\n") {
			age -= test.pause
			f.Add(0, []byte(line), age)
		}
		if got := f.Trace(); got == nil || got.Handled != test.want {
			t.Errorf("%s: the trace is %+v, want one with Handled %t", name, got, test.want)
		}
	}
}

func TestPythonTraceNamesTheErrorThatWrapsItsCause(t *testing.T) {
	const call = pythonBegin + "\n" + `  File "/app/main.py", line 3, in <module>` + "\n"
	const log = call + "asyncio.exceptions.CancelledError\n\nThe above exception was the direct cause of the following exception:\n\n" + call + "TimeoutError"
	var f Finder
	for line := range strings.SplitSeq(log, "\n") {
		f.Add(1, []byte(line), 0)
	}
	if got := f.Trace(); got == nil || got.Error != "asyncio.exceptions.CancelledError" || got.Wrapper != "TimeoutError" {
		t.Errorf("the trace is %+v, want a CancelledError within a TimeoutError", got)
	}
}
