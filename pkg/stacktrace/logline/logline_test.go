// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package logline

import (
	"strings"
	"testing"
)

// formats contains lines, with their level and the result of Full.
var formats = []struct {
	line  string
	level Level
	full  string
}{
	{"[03:04:05 FTL] no cart", Fatal, "[03:04:05 FTL] no cart"},
	{"10%\r\x1b[33mWARN\x1b(B\x1b[m slow\r", Warning, "WARN slow"},
	{"KeyError: INFO", Error, "KeyError: INFO"},
	{"  plain", NoLevel, "  plain"},
	{`{"level":50,"time":1,"pid":1,"msg":"no cart","id":12345678901234567891}`, Error, "ERROR no cart id=12345678901234567891"},
	{`{"level":"debug","msg":"a","user":{"name":"Ann B"},"tags":["x"],"caller":"a.go:1"}`, Info, `DEBUG a tags=["x"] user.name="Ann B"`},
	{`{"msg":"a","err":{"message":"b","code":7,"stack":"c"}}`, NoLevel, "a: b err.code=7"},
	{`{"msg":"a","err":{"message":"","errors":[{"message":"b"},{"message":"c"}]}}`, NoLevel, "a: b"},
	{`{"msg":"a","error":"exit status 1\r\n\nFATAL b\n"}`, NoLevel, `a: exit status 1 \n FATAL b`},
	{`{"msg":"a\nb","err":{"message":"a\nb\n\tat A.b(A.java:1)\nc"}}`, NoLevel, `a \n b \n ...`},
	{`{"msg":"a","child":{"error":"a\nb"}}`, NoLevel, `a child.error="a\nb"`},
	{`{"msg":"a","exc_info":"Traceback (most\n  File \"a.py\"\n    f()\nOSError: b\nc"}`, NoLevel, `a: c \n OSError: b`},
	{`{"level":"error","cart":7}`, Error, `{"level":"error","cart":7}`},
}

func TestReadFindsLevelAndFields(t *testing.T) {
	for _, f := range formats {
		if m := Read(Line{Content: []byte(f.line)}); m.Level != f.level || m.Full() != f.full {
			t.Errorf("Read(%q) has the level %d and the text %q, want %d and %q", f.line, m.Level, m.Full(), f.level, f.full)
		}
	}
}

func TestEachRoleHasARow(t *testing.T) {
	for role := Frame; role <= Consequence; role++ {
		if row := roles[role]; row.phrases == nil && row.parts == nil && row.pattern == nil {
			t.Errorf("role %d matches nothing, want a row in roles", role)
		}
	}
}

func FuzzRead(f *testing.F) {
	for _, format := range formats {
		f.Add(format.line)
	}
	f.Add(`level=error msg="a \"b\"" err=c`)
	f.Fuzz(func(t *testing.T, content string) {
		m := Read(Line{Content: []byte(strings.ReplaceAll(content, "\n", ""))})
		for role := range roles {
			m.Is(Role(role))
		}
		for _, text := range []string{m.Head(), m.Short(), m.Full(), Brief(m.Short())} {
			if len(text) > 3*MaxLine || strings.Contains(text, "\n") {
				t.Errorf("%q has the text %q, want one short line", content, text)
			}
		}
	})
}
