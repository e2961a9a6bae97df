// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"slices"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

func TestInfoMarksThreadsThatHang(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Deadlock("checkout", "transfer", time.Minute).Status.Summary.HangRole = v1alpha1.HangBlocked
	c.Expect(0, []string{"Stack of the first thread [blocked]\n", "Thread 8 [deadlocked]\n  #0  transfer"}, "info", "--all", "checkout")
}

func TestInfoPrintsAFaultingFrameWithoutAName(t *testing.T) {
	c := clustertest.New(t, Command)
	c.Dump("checkout", time.Hour, []byte("core")).Status.Summary = &v1alpha1.CrashSummary{Code: "SEGV_MAPERR", Frames: []v1alpha1.CrashFrame{
		{Address: "0x7010", Module: "/lib/ld-musl-x86_64.so.1", Offset: "0x10"},
		{Address: "0x5020", Module: "/app/server", Function: "ring_sort"},
	}}
	expectOutput(c, "info checkout", `^  SIGSEGV in \?\? from /lib/ld-musl-x86_64.so.1\+0x10\n  #0  ring_sort`)
}

func TestInfoCountsOmittedFrames(t *testing.T) {
	for gap, want := range map[int]string{
		2:  `#105 .*\n  \.\.\. 14 more frames$`,
		5:  `#5 .*\n  \.\.\. 114 more frames$`,
		6:  `#6 .*\n  \.\.\. 113 more frames$`,
		15: `#6 .*\n  \.\.\. 113 more frames$`,
	} {
		c := clustertest.New(t, Command)
		frames := slices.Repeat([]v1alpha1.CrashFrame{{Function: "render", File: "/src/pages.c", Line: 6}}, 20)
		frames[gap].Omitted = 100
		c.Dump("checkout", time.Hour, []byte("core")).Status.Summary = &v1alpha1.CrashSummary{Frames: frames}
		expectOutput(c, "info checkout", want)
	}
}

func TestInfoSaysThatAVersionIsNotSupported(t *testing.T) {
	for problem, want := range map[string]string{
		"Python: version 3.99 of Python is not supported":          `^Functions can be missing, because version 3.99 of Python is not supported\.$`,
		"Go: read Go program: version 1.99 of Go is not supported": "because version 1.99 of Go",
		"Python: read state of Python: EOF":                        "!Functions can be missing",
	} {
		c := clustertest.New(t, Command)
		c.Dump("checkout", time.Hour, []byte("core")).Status.Summary = &v1alpha1.CrashSummary{Problems: []string{problem}}
		expectOutput(c, "info checkout", want)
	}
}
