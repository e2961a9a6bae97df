// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"fmt"
	"strings"
	"testing"
)

// The tracebacks have the form of Python 3.15.
func TestFailedLazyImportIsNotTheCause(t *testing.T) {
	const (
		cause      = "\n\nThe above exception was the direct cause of the following exception:\n\n"
		handling   = "\n\nDuring handling of the above exception, another exception occurred:\n\n"
		importLine = pythonBegin + "\n  File \"lazy.py\", line 1, in <module>\n    lazy import rates\n"
		lazy       = importLine + "ImportError: lazy import of 'rates' raised an exception during resolution" + cause
		module     = pythonBegin + "\n  File \"lazy.py\", line 3, in <module>\n"
		load       = "  File \"lazy.py\", line 2, in load\n"
		missing    = load + "ModuleNotFoundError: No module named 'rates'"
		caught     = pythonBegin + "\n" + missing
	)
	for name, test := range map[string]struct{ log, want string }{
		"missing module":    {lazy + module + missing, "ModuleNotFoundError load:2 <module>:3"},
		"missing name":      {lazy + module + load + "ImportError: cannot import name 'all'", "ImportError load:2 <module>:3"},
		"wrapped":           {lazy + caught + cause + module + load + "RuntimeError: a", "ModuleNotFoundError RuntimeError load:2 <module>:3"},
		"in a handler":      {module + "KeyError: 1" + handling + lazy + module + missing, "ModuleNotFoundError load:2 <module>:3"},
		"caught and logged": {lazy + caught, ""},
		"other ImportError": {importLine + "ImportError: no driver" + cause + module + load + "RuntimeError: a", "ImportError RuntimeError <module>:1"},
	} {
		var got string
		if trace := find(test.log); trace != nil {
			got = strings.TrimSpace(trace.Error + " " + trace.Wrapper)
			for _, f := range trace.Frames {
				got += fmt.Sprintf(" %s:%d", f.Function, f.Line)
			}
		}
		if got != test.want {
			t.Errorf("%s: the trace is %q, want %q", name, got, test.want)
		}
	}
}
