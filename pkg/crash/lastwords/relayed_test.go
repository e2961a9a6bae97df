// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package lastwords

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace/logline"
)

func TestVarnishHasOnlyItsOwnLastWords(t *testing.T) {
	const panicked = "Panic from VCL:|PANIC:unexpected state"
	const fault = "Wrong turn at cache/cache_main.c:325:|Signal 11 (Segmentation fault) received at (nil) si_code 1"
	log := readSamples(t, "varnish")[0].log
	for pid, want := range map[int64]string{27859: panicked, 27906: fault, 27993: panicked, 28065: fault} {
		p := &v1alpha1.Process{Executable: "/usr/sbin/varnishd", PID: pid, SignalName: "SIGABRT"}
		early, _, _ := bytes.Cut(log, fmt.Appendf(nil, "Error: Child (%d) died", pid))
		lines := logline.Last(early, Window)
		p.Time.Time = lines[len(lines)-2].Time.Truncate(pause) // as if it crashed right after its start
		if got := strings.Join(Of(p, log).Lines, "|"); got != want {
			t.Errorf("the last words of %d are %q, want %q", pid, got, want)
		}
		if got := Of(p, early).Lines; got != nil {
			t.Errorf("the last words of %d are %q before the manager prints them, want none", pid, got)
		}
	}
}
