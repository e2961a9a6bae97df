// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"strings"
	"testing"
	"time"
)

func TestFindSkipsNoiseAndEarlierCrashes(t *testing.T) {
	const varnish = "Error: Child (21) died signal=6 (core dumped)\nError: Child (21) Panic at: Fri\nChild (57) said Child starts"
	const nginx = "[notice] 1#1: signal 17 (SIGCHLD) received\n[alert] 1#1: worker process 7 exited on signal 11\nstart worker process 9"
	for log, want := range map[string]string{
		logOf(5, "stderr", varnish):                                                            "",
		logOf(5, "stderr", varnish) + logOf(3, "stderr", "PANIC: b"):                           "PANIC: b",
		logOf(1, "stderr", "panic: a\nAborted (core dumped)") + logOf(0, "stderr", "panic: b"): "panic: b",
		logOf(0, "stderr", "BUG: a\nDebug: Child (57) Started"):                                "BUG: a",
		logOf(0, "stderr", "Child launched OK"):                                                "",
		logOf(0, "stderr", nginx):                                                              "",
		logOf(0, "stderr", "the pool is empty\n"+nginx):                                        "the pool is empty",
		logOf(0, "stdout", "#\n# A fatal error has been detected:\n#\n# SIGSEGV\n#"):           "# A fatal error has been detected:|# SIGSEGV",
		logOf(0, "stderr", "05.1 FATAL: a\n05.2 FATAL: a\n\n05.3 FATAL: b\n05.4 FATAL: a"):     "05.1 FATAL: a|05.3 FATAL: b",
		logOf(0, "stdout", "cannot open the ledger\nGET /error 200\nserved 3 carts"):           "cannot open the ledger",
		logOf(0, "stderr", "the pool is empty\n-----") + logOf(0, "stdout", "served 3 carts"):  "the pool is empty",
		logOf(0, "stderr", `{"level":"info","msg":"served 3 carts"}`):                          "",
	} {
		if got := strings.Join(Find([]byte(log), crashed).Lines, "|"); got != want {
			t.Errorf("the last words of %q are %q, want %q", log, got, want)
		}
	}
}

func TestSeparateHidesOnlyTheWordsOfThePreviousCrash(t *testing.T) {
	log := logOf(5, "stderr", "panic: a")
	if got := Find(Separate([]byte(log), crashed.Add(-4*time.Second), crashed), crashed); got.Lines != nil {
		t.Errorf("the last words are %q, want none from before the previous crash", got.Lines)
	}
	for _, previous := range []time.Time{{}, crashed.Add(-6 * time.Second), crashed, crashed.Add(time.Second)} {
		if got := string(Separate([]byte(log), previous, crashed)); got != log {
			t.Errorf("the log after a crash at %v is %q, want no change", previous, got)
		}
	}
}
