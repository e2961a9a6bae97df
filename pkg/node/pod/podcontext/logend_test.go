// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"errors"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/node/linux/cgroup"
)

func TestShortenKeepsTheEnd(t *testing.T) {
	const head = "2026-01-02T03:04:05Z stderr "
	const line = head + "fatal\n"
	long := strings.Repeat("#", 2*v1alpha1.MaxLogBytes) + "\n" + line
	end := func(prefix string) string { return prefix + long[len(long)-v1alpha1.MaxLogBytes+len(prefix):] }
	for name, tc := range map[string]struct{ log, want string }{
		"short log":         {line, line},
		"many lines":        {strings.Repeat(line, 5000), strings.Repeat(line, v1alpha1.MaxLogBytes/len(line))},
		"long line":         {line + head + long, end(head + "...")},
		"line without time": {long, end("...")},
	} {
		if got := string(Shorten([]byte(tc.log))); got != tc.want {
			t.Errorf("%s: Shorten returns %d bytes, %.50q; want %d, %.50q", name, len(got), got, len(tc.want), tc.want)
		}
	}
}

func TestEndIgnoresTheLimitOnLinesUnlessItIsZero(t *testing.T) {
	l, c := newLogs(t, map[string]string{"0.log": strings.Repeat(line(1, "work"), 10_000)})
	const text = "2026-01-02T03:04:05.000000001Z stdout work\n"
	for lines, want := range []string{"", strings.Repeat(text, lastwords.Window/len(text))} {
		l.Lines = lines
		if got, err := l.End(cgroup.ID{}, c); err != nil || string(got) != want {
			t.Errorf("with %d lines, End returns %d bytes, %v; want the last %d", lines, len(got), err, len(want))
		}
	}
}

func TestEndDistinguishesARemovedLog(t *testing.T) {
	for name, test := range map[string]struct {
		files map[string]string
		want  error
	}{
		"only the next run": {map[string]string{"1.log": ""}, ErrLogRemoved},
		"no output":         {map[string]string{"0.log": "", "1.log": ""}, nil},
		"no logs":           {nil, nil},
	} {
		l, c := newLogs(t, test.files)
		if _, err := l.End(cid, c); !errors.Is(err, test.want) {
			t.Errorf("%s: End returned the error %v, want %v", name, err, test.want)
		}
	}
}
