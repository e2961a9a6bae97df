// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"slices"
	"testing"
)

const goAbort = "SIGABRT: abort"

// goReport returns a short report of Go about SIGABRT with a code.
func goReport(code string) string {
	return logOf(0, "stderr", goAbort+"\nPC=0x7f3c m=0 sigcode="+code+`

goroutine 0 gp=0x53 m=0 mp=0x54 [idle]:
runtime: g 0 gp=0x53: unknown pc 0x7f3c
0x00007ffd7e1c0a10:  0x0000000000000000  0x00007f3c5a1b2000

rax    0x0
gs     0x0`)
}

const byAbort, byKill = "18446744073709551610", "0"

func TestAbortUnderGoHasTheSentenceBeforeItsReport(t *testing.T) {
	const reason = "codec: frame 7 has no header"
	for name, test := range map[string]struct{ log, want string }{
		"abort":            {logOf(0, "stderr", reason) + goReport(byAbort), reason},
		"abort on 32 bits": {logOf(0, "stderr", reason) + goReport("4294967290"), reason},
		"kill -ABRT":       {logOf(0, "stderr", reason) + goReport(byKill), goAbort},
		"old sentence":     {logOf(5, "stderr", reason) + goReport(byAbort), goAbort},
		"ordinary work":    {logOf(0, "stderr", "INFO decoding the next frame") + goReport(byAbort), goAbort},
		"no other line":    {goReport(byAbort), goAbort},
	} {
		if w := Find([]byte(test.log), crashed); slices.Index(w.Lines, test.want) != 0 {
			t.Errorf("%s: with a core, the last words are %q, want first %q", name, w.Lines, test.want)
		}
		if w := OfExit([]byte(test.log), AfterReport, crashed); slices.Index(w.Lines, test.want) != 0 {
			t.Errorf("%s: without a core, the last words are %q, want first %q", name, w.Lines, test.want)
		}
	}
}

func TestReasonBeforeAReportOfGoAddsNoClass(t *testing.T) {
	log := logOf(0, "stderr", "runtime/cgo: pthread_create failed: Operation not permitted") + goReport(byAbort)
	if w := OfExit([]byte(log), AfterReport, crashed); w.Class != "" {
		t.Errorf("the class is %q, want none as in release 0.7.0, because it determines the group", w.Class)
	}
}

func TestEndOfTheLogOmitsOnlyTheReportOfGo(t *testing.T) {
	log := logOf(1, "stderr", "serving") + goReport(byAbort) + logOf(0, "stderr", "-----\nSIGQUIT: quit\ngs     0x0\nstep 2 failed")
	if got, want := Tail([]byte(log)), []string{"serving", goAbort, "step 2 failed"}; !slices.Equal(got, want) {
		t.Errorf("Tail = %q, want %q", got, want)
	}
}
