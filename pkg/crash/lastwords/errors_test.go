// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

var startOfRun = time.Unix(1_800_000_000, 0).UTC()

// eachMinute returns a log in which the program has written one message a minute.
func eachMinute(messages ...string) (log []byte) {
	for i, message := range messages {
		for line := range strings.SplitSeq(message, "\n") {
			log = fmt.Appendf(log, "%s stderr %s\n", startOfRun.Add(time.Duration(i)*time.Minute).Format(time.RFC3339), line)
		}
	}
	return log
}

func TestErrorsHasOneLineForEachMessageOfTheWholeRun(t *testing.T) {
	log := eachMinute(
		"INFO starting",
		"Traceback (most recent call last):\n  File \"/app/main.py\", line 5, in <module>\n    settings()\nKeyError: 'DATABASE_URL'",
		"WARN slow query",
		`10.0.0.1 - - "GET /error HTTP/1.1" 500 12`,
		"ERROR job 7 has failed\ndial tcp 10.0.0.9:5432: connection refused",
	)
	want := []Error{
		{startOfRun.Add(time.Minute), "KeyError: 'DATABASE_URL'", true},
		{startOfRun.Add(4 * time.Minute), "dial tcp 10.0.0.9:5432: connection refused", false},
	}
	if got := Errors(log, startOfRun.Add(time.Hour)); !slices.Equal(got, want) {
		t.Errorf("Errors = %v, want %v", got, want)
	}
}

func TestFailedLazyImportIsNotAnErrorOfItsOwn(t *testing.T) {
	const traceback = "Traceback (most recent call last):\n  File \"/app/main.py\", line 1, in <module>\n"
	log := eachMinute(traceback + "ImportError: lazy import of 'rates' raised an exception during resolution\n\n" +
		"The above exception was the direct cause of the following exception:\n\n" + traceback + "KeyError: 'RATE'")
	want := []Error{{startOfRun, "KeyError: 'RATE'", true}}
	if got := Errors(log, startOfRun.Add(time.Hour)); !slices.Equal(got, want) {
		t.Errorf("Errors = %v, want %v", got, want)
	}
}

func FuzzErrorsAreInTheirOrder(f *testing.F) {
	f.Add("ERROR no redis", "panic: no queue\n\ngoroutine 1 [running]:\nmain.stop()\n\t/src/main.go:17 +0x1d")
	f.Fuzz(func(t *testing.T, first, second string) {
		log := eachMinute(first, second)
		end := startOfRun.Add(time.Minute)
		found := Errors(log, end)
		if !slices.IsSortedFunc(found, func(a, b Error) int { return a.Time.Compare(b.Time) }) {
			t.Errorf("Errors = %v, want the order of the log", found)
		}
		if last := LastBefore(log, 2, end); len(last) > 2 {
			t.Errorf("LastBefore = %q, want at most 2 lines", last)
		}
	})
}
