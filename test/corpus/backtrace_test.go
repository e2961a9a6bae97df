// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corpus

import (
	"fmt"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func TestBacktraceMustHaveTheFramesOfInfo(t *testing.T) {
	stack := []v1alpha1.CrashFrame{
		{Function: "parse", Address: "0x1010", Offset: "0x10"},
		{Function: "jumped", Address: "0x1020", Offset: "0x20"},
		{Function: "serve", Address: "0x1031", Offset: "0x30"},
	}
	const parse, serve = "#0  0x00001010 in parse ()\n", "#1  0x00001031 in serve () from /a.so\n"
	for bt, want := range map[string]string{
		parse + serve: "<nil>",
		parse + "#1  0x1025 in jumped () at a.c:1\n" + serve: "<nil>",
		"No stack.":                             "bt has 0",
		parse:                                   "bt lacks frame 2",
		serve + parse:                           "bt lacks frame 2",
		parse + "#1  0x0000 in ?? ()\n" + serve: "info lacks the frame #1",
		parse + "#1  0x1031 in ?? ()\n":         "lacks the name of frame 2",
		parse + serve + "specify the program with a flag": "specify the program",
	} {
		if err := CompareBacktrace(&v1alpha1.CrashSummary{Frames: stack}, "\nbacktrace:\n"+bt); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("CompareBacktrace(%q) = %v, want %q", bt, err, want)
		}
	}
}
