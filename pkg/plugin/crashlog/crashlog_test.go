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
	for text, want := range map[string]string{
		"a\nb\nwaiting for postgres": "kubelet: " + probe + "|end of the log: b|end of the log: waiting for postgres",
		probe:                        "kubelet: " + probe, // nodes store this instead of an empty log
	} {
		log := strings.ReplaceAll("\n"+text, "\n", "\n"+stamp+"stderr ")
		lines := OfExit(exit, []byte(log[1:]+"\n"), lastwords.Words{Lines: []string{probe}}).Lines()
		if got := strings.Join(lines, "|"); got != want {
			t.Errorf("the lines are %q, want %q", got, want)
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
