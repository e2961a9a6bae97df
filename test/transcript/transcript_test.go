// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package transcript

import (
	"reflect"
	"strings"
	"testing"
)

const document = "# Title\n\n$ not a command\n\n<!-- run as: alice -->\n<!-- test: TestOne -->\n" +
	"```console\n$ one 'x\n> y'\nfirst\n\n$ second line of the output\n```\ntext\n\n" +
	"```sh\n$ none either\n```\n\n<!-- run as: bob -->\n```console\n$ two\n$ three\nthird\n```\nend\n"

func TestCommands(t *testing.T) {
	got := parseCommands(document)
	for i := range got {
		got[i].start = 0
		got[i].end = 0
		got[i].index = 0
	}
	want := []Command{
		{As: "alice", Test: "TestOne", Line: "one 'x\ny'", Output: "first\n\n"},
		{As: "alice", Test: "TestOne", Line: "second line of the output"}, // a line with a prompt is always a command
		{As: "bob", Line: "two"},
		{As: "bob", Line: "three", Output: "third\n"},
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%+v\nwant\n%+v", got, want)
	}
}

func TestRewrite(t *testing.T) {
	var same, other []string
	for _, c := range parseCommands(document) {
		same = append(same, c.Output)
		other = append(other, "new: "+c.Line[:3]+"\n")
	}
	if got := rewrite(document, same); got != document {
		t.Errorf("rewrite with unchanged output changed the document:\n%s", got)
	}
	got := rewrite(document, other)
	if again := parseCommands(got); len(again) != 4 || again[0].Output != "new: one\n" || again[2].Output != "new: two\n" || !strings.HasSuffix(got, "new: thr\n```\nend\n") {
		t.Errorf("rewrite must keep the 4 commands and the end, and replace their output:\n%s", got)
	}
}

func TestScreen(t *testing.T) {
	for written, want := range map[string]string{
		"":                                 "",
		"a\r\nb\r\n":                       "a\nb\n",
		"\r[#--]  43%\r[###] 100%   \r\nx": "[###] 100%\nx\n",
		"\x1b[1mbold\x1b[m\r\n":            "bold\n",
		"a\r\n\r\nwarning: Section `.reg-xstate/9' in core file too small.\r\n43\tcrash/crash.c: No such file or directory.\r\n": "a\n",
		"a\r\n\r\nwarning: Unexpected size of section `.reg-xstate/8' in core file.\r\nb\r\n":                                    "a\nb\n",
	} {
		if got := Screen(written); got != want {
			t.Errorf("%q: %q, want %q", written, got, want)
		}
	}
}
