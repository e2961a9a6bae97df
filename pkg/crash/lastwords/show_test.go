// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"example.io/coredump/pkg/stacktrace/logline"
	"example.io/coredump/test/required"
)

// described returns a log of testdata/described, and its lines.
func described(t *testing.T, name string) ([]byte, []string) {
	t.Helper()
	text, err := os.ReadFile("testdata/described/" + name + ".log")
	required.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return []byte(stderr(strings.Join(lines, "\n"))), lines
}

func TestBestLineSaysWhy(t *testing.T) {
	for name, want := range map[string]struct {
		why   string
		class Class
	}{
		"banner-outranks-fatal": {why: "lacks its closing brace"},
		"banner-with-must":      {why: "/data is not empty"},
		"report-after-heading":  {why: "PriceRepository"},
		"json-field":            {why: "no such resource kind=Voucher"},
		"busybox-not-found":     {"migrate: not found", commandNotFound},
		"dotnet-await":          {why: "no rate for CHF"},
		"pino-aggregate":        {"FATAL cannot start: connect ECONNREFUSED ::1:5432 ", "ConnectionRefused"},
	} {
		log, _ := described(t, name)
		w := OfExit(log, 1, crashed)
		if why := w.Why(log); len(why) != 1 || !strings.Contains(why[0], want.why) || w.Class != want.class {
			t.Errorf("%s: Why returns %q with the class %q, want one line with %+v", name, why, w.Class, want)
		}
	}
}

func TestTailKeepsAllLinesOfAShortLog(t *testing.T) {
	for _, name := range []string{"fourth-line", "reversed-order"} {
		if log, want := described(t, name); !slices.Equal(Tail(log), want) {
			t.Errorf("%s: Tail returns %q, want %q", name, Tail(log), want)
		}
	}
}

func TestTailSkipsFramesAndFoldsRepeats(t *testing.T) {
	for text, want := range map[string]string{
		"a\nb\nc\nd\ne\nf\ng\nh\ni\nj\n\nk":                                     "b|c|d|e|f|g|h|i|j|k",
		"up\n10:00:01 no db\nwait\n10:00:02 no db\nwait\nport 1":                "up|10:00:01 no db|wait|10:00:02 no db|wait|port 1",
		"up\n10:00:01 no db\n\n10:00:02 no db\nup":                              "up|10:00:02 no db (2 times)|up",
		"port 80\nport 443":                                                     "port 80|port 443",
		"up\n" + traceback + "ValueError: a\n  detail":                          "up|ValueError: a|  detail",
		"Traceback (most\n  File \"a.py\", line 1\n    f()\nKeyError":           "KeyError",
		"panic: a\ngoroutine 1 [running]:\nmain.f()\n\ta.go:1 +0x1\nrax    0x0": "panic: a",
	} {
		if got := strings.Join(Tail([]byte(stderr(text))), "|"); got != want {
			t.Errorf("Tail of %q returns %q, want %q", text, got, want)
		}
	}
}

func TestBriefHasOnlyTheMessageAndTheError(t *testing.T) {
	for text, want := range map[string]string{
		`{"level":"error","msg":"no watcher","kind":"Voucher","error":"no kind"}`: "no watcher: no kind",
		`ts=1 level=error msg="no watcher" kind=Voucher err="no \"kind\""`:        `no watcher: no "kind"`,
		`ts=1 level=error msg="no watcher" err="exit 1\nno kind"`:                 `no watcher: exit 1 \n no kind`,
		`{"level":"error","user":"ann"}`:                                          "",
		"Error:\n  no table":                                                      "Error: no table",
		"ERROR a=1 b=2 is wrong":                                                  "ERROR a=1 b=2 is wrong",
	} {
		if got := OfExit([]byte(stderr(text)), 1, crashed).Brief(); got != want {
			t.Errorf("Brief of %q returns %q, want %q", text, got, want)
		}
	}
}

// The messages are those of controller-runtime 0.24 for a missing CustomResourceDefinition.
func TestSymptomIsFollowedByTheLastOtherError(t *testing.T) {
	line := func(seconds int, level, message, fields string) string {
		const format = `{"level":%q,"ts":"2026-01-02T03:03:%02dZ","msg":%q%s}`
		return logOf(seconds, "stderr", fmt.Sprintf(format, level, 59-seconds, message, fields))
	}
	const missing = `,"kind":"Widget.example.com","error":"no matches for kind \"Widget\" in version \"example.com/v1\"","stacktrace":"a\n\tb"`
	const late = `,"error":"failed to wait for widget caches to sync kind source: timed out waiting for cache to be synced"`
	log := line(30, "info", "Starting EventSource", "")
	for _, seconds := range []int{30, 20, 10} {
		log += line(seconds, "error", "if kind is a CRD, it should be installed before calling Start", missing)
	}
	end := line(0, "error", "Could not wait for Cache to sync", late)
	for _, part := range []string{"warmup runnables", "non leader election runnables", "leader election runnables",
		"caches", "webhooks", "HTTP servers"} {
		end += line(0, "info", "Stopping and waiting for "+part, "")
	}
	end += line(0, "info", "Wait completed, proceeding to shutdown the manager", "")
	end += line(0, "error", "problem running manager", late)

	w := OfExit([]byte(log+end), 1, crashed)
	why := w.Why([]byte(log + end))
	if len(why) != 2 || !strings.Contains(why[0], "timed out") || !strings.Contains(why[1], `no matches for kind "Widget"`) ||
		!w.HasEarlierError() || w.Class != timeout {
		t.Errorf("Why returns %q with the class %q, want the timeout, and then the missing kind", why, w.Class)
	}
	if w := OfExit([]byte(end), 1, crashed); w.HasEarlierError() || len(w.Why([]byte(end))) != 1 {
		t.Errorf("without another error, the lines are %q, want only the timeout", w.Lines)
	}
}

func TestTracesHaveTheirPlace(t *testing.T) {
	for name, want := range map[string]string{
		"dotnet-control": "System.InvalidOperationException /src/Rates.cs:12 of 2",
		"dotnet-await":   "System.InvalidOperationException /src/Rates.cs:12 of 2",
		"node-syntax":    "SyntaxError /app/cart.js:3 of 4",
	} {
		log, _ := described(t, name)
		got := "no trace"
		if trace := Trace(log, crashed); trace != nil {
			got = fmt.Sprintf("%s %s:%d of %d", trace.Error, trace.Frames[0].File, trace.Frames[0].Line, len(trace.Frames))
		}
		if got != want {
			t.Errorf("%s: found %s, want %s", name, got, want)
		}
	}
	const parsed = "<anonymous_script>:1\n{a\n ^\n\nSyntaxError: a\n    at parseJSON (node:internal/deps/undici:1:2)\n" +
		"    at load (/app/a.js:1:2)\n\nNode.js v22.13.0"
	if trace := Trace([]byte(stderr(parsed)), crashed); trace == nil || len(trace.Frames) != 2 {
		t.Errorf("invalid JSON has the trace %+v, want only its two calls", trace)
	}
}

func TestFurtherLinesOfAnErrorAreShownButHaveNoClass(t *testing.T) {
	const first, reason = "migration failed: exit status 1", "psql: connection refused"
	log := []byte(stderr(`{"level":"error","msg":"migration failed","error":"exit status 1\n` + reason + `"}`))
	w := OfExit(log, 1, crashed)
	if w.Class != "" || w.ClassOfLine(0) != "" {
		t.Errorf("the classes are %q and %q, want none, so that the group stays", w.Class, w.ClassOfLine(0))
	}
	for name, lines := range map[string][]string{
		"OfExit": w.Lines, "Find": Find(log, crashed).Lines, "Why": w.Why(log), "Brief": {w.Brief()}, "Tail": Tail(log),
		"Why for an older node": Words{Lines: []string{first}}.Why(log),
	} {
		if len(lines) != 1 || !strings.HasSuffix(lines[0], first+` \n `+reason) {
			t.Errorf("%s returns %q, want both lines of the error", name, lines)
		}
	}
}

func TestLongErrorOfSeveralLinesKeepsItsEndsAndMarksTheCut(t *testing.T) {
	for _, size := range []int{0, 250, 390, 5000} {
		message := "first" + strings.Repeat("a", size) + `\nsecond\n` + strings.Repeat("b", 5000) + `\nlast`
		got := OfExit([]byte(stderr(`{"level":"error","msg":"`+message+`"}`)), 1, crashed).Lines[0]
		lacks := func(part string) bool { return !strings.Contains(got, part) }
		if len(got) > logline.MaxLine+len("...") || slices.ContainsFunc([]string{"first", "second", "b...b", "last"}, lacks) {
			t.Errorf("the line is %q (%d bytes), want the ends and a mark within the limit", got, len(got))
		}
	}
}

func TestHeadingWithAStackIsFollowedByItsMessage(t *testing.T) {
	const message = "config is missing"
	w := Words{Lines: []string{`Error: \n ...`, message}}
	if why := w.Why(nil); len(why) != 2 || !strings.HasSuffix(w.Brief(), message) {
		t.Errorf("the lines are %q, and %q in a table, want %q in both", why, w.Brief(), message)
	}
}
