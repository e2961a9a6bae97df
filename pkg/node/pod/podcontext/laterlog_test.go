// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/lastwords"
)

var childEnd = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// logged returns lines of a log file, from some milliseconds after childEnd.
func logged(milliseconds time.Duration, texts ...string) (log string) {
	for _, text := range texts {
		log += childEnd.Add(milliseconds*time.Millisecond).Format(time.RFC3339Nano) + " stderr F " + text + "\n"
	}
	return log
}

// extended returns the log of a dump after two readings of a file.
func extended(t *testing.T, first, second string) []byte {
	t.Helper()
	l, c := newLogs(t, map[string]string{"0.log": first})
	saved := tail(t, l, c)
	l, c = newLogs(t, map[string]string{"0.log": second})
	crash := childEnd.Add(-450 * time.Millisecond)
	log := l.Extend(cid, c, []byte(saved), crash, childEnd)
	if again := l.Extend(cid, c, log, crash, childEnd); !bytes.Equal(again, log) {
		t.Errorf("another call of Extend returns %q, want the same log %q", again, log)
	}
	return log
}

func TestSecondReadingAddsTheReportAndKeepsTheLastWords(t *testing.T) {
	const words, died, job = "cannot parse this order", "worker 7 exited on signal 11", "FATAL: it ran job 43"
	var work []string
	for i := range 600 {
		work = append(work, fmt.Sprint("has shipped order ", i))
	}
	own := logged(-500, words)
	report := logged(20, died, job)
	flooded := own + report + logged(30, work...)
	early := own + logged(-200, died, job)
	short := []string{words, lastwords.AfterCrash, died, job}
	long := slices.Concat(short, work[:1], []string{"..."})
	for name, test := range map[string]struct {
		first, second string
		want          []string
	}{
		"report":                   {own, own + report, short},
		"no later line":            {own, own, short[:1]},
		"no earlier line":          {"", report, short[1:]},
		"removed log":              {own, "", short[:1]},
		"log of the next run":      {own, logged(900, "starting"), short[:1]},
		"many lines after it":      {own, flooded, long},
		"many lines before it":     {own, own + logged(10, work...) + report, short},
		"many lines during a copy": {own, own + logged(-400, work...) + logged(20, job), []string{words, lastwords.AfterCrash, job}},
		"report about another child": {own, own + logged(20, job) + logged(30, work...) + logged(1800, died),
			[]string{words, lastwords.AfterCrash, job, work[0], work[1], "..."}},
		"end estimated too late": {early, early + logged(-190, work...), long},
		"late first reading":     {own + report, own + report, short},
		"late, and then removed": {own + report, "", short},
		"late, with many lines":  {logged(30, work...), flooded, long},
	} {
		log := extended(t, test.first, test.second)
		if got := lastwords.Tail(log); !slices.Equal(got, test.want) {
			t.Errorf("%s: the end of the log is %q, want %q", name, got, test.want)
		}
		if got := lastwords.Find(log, childEnd).Lines; test.first != "" && !slices.Equal(got, short[:1]) {
			t.Errorf("%s: the last words are %q, want %q", name, got, words)
		}
		if _, later := lastwords.Split(log); bytes.Count(later, []byte(" stderr ")) > 100 {
			t.Errorf("%s: want at most 100 later lines:\n%s", name, later)
		}
		if cut := strings.Contains(test.second, work[0]); bytes.Contains(log, []byte(omitted)) != cut {
			t.Errorf("%s: the log must say that lines are omitted: %t\n%s", name, cut, log)
		}
	}
}

func TestSecondReadingHasTheLastWordsThatVarnishPrintsAfterTheDump(t *testing.T) {
	first := logged(-5000, "Child (7) Started")
	log := extended(t, first, first+logged(900, "Child (7) Panic at: Fri", "Assert error"))
	for pid, want := range map[int64][]string{7: {"Assert error"}, 8: nil} {
		p := &v1alpha1.Process{Executable: "/sbin/varnishd", PID: pid, SignalName: "SIGABRT"}
		if got := lastwords.Of(p, log).Lines; !slices.Equal(got, want) {
			t.Errorf("the last words of the PID %d are %q, want %q", pid, got, want)
		}
	}
}

func TestSecondReadingKeepsAnErrorThatTheRuntimeHasDatedLate(t *testing.T) {
	const words = "Assertion `n > 0' failed."
	first := logged(-500, "has shipped an order") + logged(3, words)
	log := extended(t, first, first+logged(900, "starting another worker"))
	if got := lastwords.Find(log, childEnd).Lines; !slices.Equal(got, []string{words}) {
		t.Errorf("the last words are %q, want %q", got, words)
	}
}

func FuzzExtendKeepsTheLinesBeforeTheCrash(f *testing.F) {
	f.Add("cannot parse this order", logged(20, lastwords.AfterCrash)+"no time\n")
	f.Fuzz(func(t *testing.T, text, later string) {
		first := logged(-500, strings.ReplaceAll(text, "\n", " "))
		before, _ := lastwords.Split(extended(t, first, first+later))
		if want := strings.Replace(first, " F ", " ", 1); string(before) != want {
			t.Errorf("the first part is %q, want %q", before, want)
		}
	})
}
