// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashlog

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode"
	"unicode/utf8"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashrun"
	"example.io/coredump/pkg/crash/lastwords"
)

const stamp = "2026-01-02T03:04:05Z "

func TestReadKeepsTheEndBeforeATime(t *testing.T) {
	long := stamp + strings.Repeat("x", 3*maxLine) + "\n"
	input := strings.Repeat(long, 10) + stamp + "\tgrößer 错误\n2026-01-02T03:05:00Z later\n"
	text, err := Read(strings.NewReader(input), time.Date(2026, 1, 2, 3, 4, 6, 0, time.UTC))
	lines := Log{Text: text}.All(false)
	if err != nil || len(text) > lastwords.Window || len(lines) == 0 || lines[len(lines)-1] != "\tgrößer 错误" {
		t.Errorf("Read returns %d bytes with the lines %.20q and %v, want a short log up to the time", len(text), lines, err)
	}
}

func TestFailedProbeDoesNotHideTheLog(t *testing.T) {
	const probe = "Startup probe failed: 503"
	exit := &v1alpha1.ContainerExit{Ending: v1alpha1.EndingStartupProbe}
	finished, _ := time.Parse(time.RFC3339Nano, strings.TrimSpace(stamp))
	run := crashrun.End{Finished: finished, Kill: exit.Ending}
	for text, want := range map[string]string{
		"a\nb\nwaiting for postgres": "kubelet: " + probe + "|end of the log: waiting for postgres",
		probe:                        "kubelet: " + probe, // nodes store this instead of an empty log
	} {
		log := strings.ReplaceAll("\n"+text, "\n", "\n"+stamp+"stderr ")
		lines := OfExit(exit, []byte(log[1:]+"\n"), lastwords.Words{Lines: []string{probe}}).InRun("pod", run).Lines()
		if got := strings.Join(lines, "|"); got != want {
			t.Errorf("the lines are %q, want %q", got, want)
		}
	}
}

// The run lasts 100 seconds. The kubelet stops it at 90, and the window of its probe begins at 59.
func TestExcerptOfAKillHasTheLinesBeforeTheStop(t *testing.T) {
	const java = `Exception in thread "main" java.lang.IllegalStateException: no URL`
	const shutdown = "90 INFO Shutting down|91 ERROR worker was sent SIGTERM"
	for name, c := range map[string]struct {
		log, want string
		stop      int64
	}{
		"error before the kill": {
			"10 ERROR old|70 ERROR no redis|80 INFO waiting|" + shutdown,
			"log, 20 seconds before the kill: ERROR no redis|end of the log: INFO waiting", 10,
		},
		"error in the last line": {"60 INFO a|70 ERROR no redis|" + shutdown, "log, 20 seconds before the kill: ERROR no redis", 10},
		"structured error in the last line": {
			`70 {"level":"error","msg":"no redis"}|` + shutdown, "log, 20 seconds before the kill: no redis", 10,
		},
		"no error": {"60 INFO a|70 INFO b|" + shutdown, "end of the log: INFO b", 10},
		"uncaught error after the kill": {
			"70 ERROR no redis|80 INFO b|95 " + java + "|95 \tat Main.main(Main.java:3)",
			"log, 20 seconds before the kill: ERROR no redis|end of the log: INFO b|log, 5 seconds before the exit: " + java, 10,
		},
		"the probe has passed since": {
			"58 ERROR old|60 INFO a|70 INFO b|71 \tat Main.run(Main.java:3)|" + shutdown,
			"log, 32 seconds before the kill: ERROR old|end of the log: INFO b", 10,
		},
		"uncaught error": {
			"60 " + java + "|60 \tat Main.main(Main.java:3)|" + shutdown, "log, 30 seconds before the kill: " + java, 10,
		},
		"uncaught error, and the probe has passed since": {
			"2 " + java + "|2 \tat Main.main(Main.java:3)|70 INFO b", "log, 88 seconds before the kill: " + java +
				"|end of the log: INFO b", 10,
		},
		"unknown stop": {"10 ERROR old|80 INFO waiting", "log, 90 seconds before the exit: ERROR old|end of the log: INFO waiting", -1},
	} {
		t.Run(name, func(t *testing.T) {
			start := time.Unix(1_800_000_000, 0).UTC()
			var log []byte
			for line := range strings.SplitSeq(c.log, "|") {
				second, text, _ := strings.Cut(line, " ")
				at, _ := time.ParseDuration(second + "s")
				log = append(log, start.Add(at).Format(time.RFC3339)+" stderr "+text+"\n"...)
			}
			probe := &v1alpha1.FailedProbe{Type: v1alpha1.EndingLivenessProbe, FailureThreshold: 3, WindowSeconds: 31}
			if c.stop >= 0 {
				probe.StopSeconds = &c.stop
			}
			end := start.Add(100 * time.Second)
			run := crashrun.End{Started: start, Finished: end, Code: 143, Kill: probe.Type, Stop: crashrun.StopOf(probe, end)}
			lines := OfExit(&v1alpha1.ContainerExit{Ending: probe.Type}, log, lastwords.Words{}).InRun("pod", run).Lines()
			if got := strings.Join(lines, "|"); got != c.want {
				t.Errorf("the excerpt is %q, want %q", got, c.want)
			}
		})
	}
}

func TestLogOfAnExitContinuesThatOfItsCore(t *testing.T) {
	log := func(lines string) (text []byte) {
		for _, second := range lines {
			text = append(text, "2026-11-21T04:20:0"+string(second)+"Z stderr line "+string(second)+"\n"...)
		}
		return text
	}
	for _, c := range []struct{ core, exit, want string }{
		{"123", "234", "line 1|line 2|line 3|line 4"},
		{"23", "1234", "line 1|line 2|line 3|line 4"},
		{"12", "89", "line 1|line 2|(lines can be missing here)|line 8|line 9"},
		{"", "89", "line 8|line 9"},
	} {
		whole := Log{Text: Log{Text: log(c.core)}.Continue(log(c.exit))}
		if got := strings.Join(whole.All(false), "|"); got != c.want {
			t.Errorf("the logs %s and %s become %q, want %q", c.core, c.exit, got, c.want)
		}
	}
}

func FuzzLogIsSafeForTerminals(f *testing.F) {
	f.Add(stamp + "\x1b[2J\x1b]0;x\a\u202e\u009b\x9b\r\x1b\x1b[0m[2J\n")
	f.Fuzz(func(t *testing.T, input string) {
		text, _ := Read(strings.NewReader(input), time.Time{})
		log := Log{Text: append(text, input...), Last: []string{input}}
		controls := func(r rune) bool { return r != '\t' && unicode.In(r, unicode.Cc, unicode.Cf) }
		for _, line := range slices.Concat(log.All(true), log.All(false), log.Lines()) {
			if !utf8.ValidString(line) || strings.ContainsFunc(line, controls) {
				t.Errorf("the line %q must be text without control characters", line)
			}
		}
	})
}
