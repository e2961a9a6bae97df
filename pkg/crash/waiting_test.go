// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash_test

import (
	"testing"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/stacktrace"
)

func TestSnapshotSaysForWhatTheUsersFunctionWaits(t *testing.T) {
	const (
		socket  = "|/usr/lib/python3.11/socket.py "
		request = "readinto" + socket + "urlopen|/usr/lib/python3/dist-packages/urllib3/pool.py "
	)
	for _, c := range []struct{ awaited, state, calls, want string }{
		{"data", "", request + "submit_pod|scheduler.py loop|scheduler.py", "Waiting for the network in submit_pod (scheduler.py:3)"},
		{"an event", "", request + "with_timeout|a.py", "Waiting for the network in with_timeout (a.py:3)"},
		{"data", "", "recv||/lib/libc.so.6 fetch||/app", "Waiting for the network in fetch"},
		{"", "IO wait", "net.(*conn).Read|net.go main.fetch|a.go", "Waiting for the network in main.fetch (a.go:2)"},
		{"a child process", "", "waitpid||/lib/libc.so.6 convert|a.py", "Waiting for a child process in convert (a.py:2)"},
		{"a connection", "", "accept" + socket + "serve|a.py", ""},
		{"data", "", request + "run|/usr/lib/python3.11/threading.py", ""},
		{"a timer", "", "loop|a.py", ""},
	} {
		r := &stacktrace.Report{Crash: corefile.CrashInfo{Threads: 1}, Stacks: []stacktrace.Stack{
			{Count: 1, State: c.state, Wait: stacktrace.Wait{For: c.awaited}, Frames: calls(c.calls)},
		}}
		if got := crash.FormatHang(r); got != c.want {
			t.Errorf("%s has the title %q, want %q", c.calls, got, c.want)
		}
	}
}
