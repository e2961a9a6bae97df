// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logtrace

import (
	"reflect"
	"strings"
	"testing"
)

const pythonMain = pythonBegin + "\n  File \"a.py\", line 1, in <module>\nKeyError: a"

func TestLinesOfAMessageDoNotChangeTheTrace(t *testing.T) {
	for _, c := range []struct{ before, message, after string }{
		{pythonMain, strings.ReplaceAll("\npanic: a\n\ngoroutine 1 [running]:\n"+goMain, "\n", "\nchild: "), ""},
		{pythonMain, "\n50% thread 'main' panicked at SECRET.rs:1:2:", ""},
		{"Error: a", "\n    at least one host is needed", "\n    at check (/a.js:1:2)\nNode.js v24"},
		{"Exception in thread \"main\" a.B: a", "\n\tat 12.30 it failed", "\n\tat A.main(A.java:1)"},
	} {
		got := find(c.before + c.message + c.after)
		if want := find(c.before + c.after); !reflect.DeepEqual(got, want) {
			t.Errorf("found %+v with the message %q, want %+v", got, c.message, want)
		}
	}
}

func TestErrorThatASentenceQuotesIsNoTrace(t *testing.T) {
	for _, log := range []string{
		"plugin skipped: " + pythonMain,
		"job 7 said Terminating due to java.lang.OutOfMemoryError: Java heap space",
	} {
		if trace := find(log); trace != nil {
			t.Errorf("found %+v in %q, want no trace", trace, log)
		}
	}
}
