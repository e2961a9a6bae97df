// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"strings"
	"testing"

	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/stacktrace"
)

func TestDebugAndDownloadSayHowGoDumpsCore(t *testing.T) {
	const setting, shared = "env: [{name: GOTRACEBACK, value: crash}]", "shareProcessNamespace: true"
	panicked := traced(2, stacktrace.Go, "Go panic: nil pointer")
	for name, test := range map[string]struct {
		death             clustertest.Death
		spec              string
		traceback, notOne bool
	}{
		"deleted pod":       {panicked, "", true, true},
		"own message":       {traced(2, stacktrace.Go, "Go panic"), "", true, true},
		"fatal error":       {traced(2, stacktrace.Go, "fatal error of Go: concurrent use of a map"), "", true, true},
		"fault in C":        {traced(2, stacktrace.Go, "SIGSEGV"), "", true, true},
		"only the variable": {panicked, setting, false, true},
		"only shared":       {panicked, shared, true, false},
		"both":              {panicked, setting + ", " + shared, false, false},
		"Python":            {clustertest.KeyError, "", false, false},
		"OOM kill":          {clustertest.OOMKill, "", false, false},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			endWithSpec(t, c, test.death, "starting", test.spec)
			for _, command := range []string{"debug", "download", "download --wait"} {
				c.Expect(4, []string{"has no core"}, append(strings.Fields(command), "orders")...)
				got := c.Err.String()
				if strings.Contains(got, "GOTRACEBACK=crash") != test.traceback || strings.Contains(got, "PID 1") != test.notOne {
					t.Errorf("%s printed:\n%s\nwant GOTRACEBACK: %t, PID 1: %t", command, got, test.traceback, test.notOne)
				}
			}
			if c.Run("info", "orders", "-o", "json"); strings.Contains(c.Err.String(), "GOTRACEBACK") {
				t.Errorf("info printed:\n%s\nwant no advice in its error", &c.Err)
			}
		})
	}
}
