// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"testing"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
)

// traced returns the reason for which the dump of a crash location is dropped, or "".
func traced(t *testing.T, d *Decision, location string) spool.Reason {
	t.Helper()
	second := d.Traced(location)
	if (second.Action == capture.Keep) != (second.Reason == "") {
		t.Errorf("Traced = %+v, want either Keep or a reason", second)
	}
	return second.Reason
}

func TestCrashesOfOneBugDoNotDisplaceTheDumpOfAnother(t *testing.T) {
	c := config
	c.MaxConcurrent = 12
	a := New(c)
	var burst []*Decision
	for range 5 {
		burst = append(burst, a.Admit(web))
	}
	other := a.Admit(web)
	wantDrop(t, other, spool.ReasonRateLimit)
	if got := traced(t, other, "b"); got != spool.ReasonConcurrency {
		t.Errorf("%q: the others may turn out to be repeats", got)
	}
	for i, want := range []spool.Reason{"", "", spool.ReasonRepeated, spool.ReasonRepeated, spool.ReasonRepeated} {
		if got := traced(t, burst[i], "a"); got != want {
			t.Errorf("dump %d: dropped for %q, want %q", i, got, want)
		}
	}
	if got := traced(t, other, "b"); got != "" {
		t.Errorf("the dump of the other bug is dropped for %s", got)
	}
	if got := traced(t, a.Admit(web), "c"); got != spool.ReasonRateLimit {
		t.Errorf("%q: the workload has its dumps of this hour", got)
	}
	if got := a.Counts(web); got.Kept != 3 || got.Suppressed != 4 || a.Active() != 3 {
		t.Errorf("%+v, %d active captures", got, a.Active())
	}
}

func TestRejectedDumpOfAnotherBugIsKeptWhenACaptureEnds(t *testing.T) {
	a := New(config)
	first := a.Admit(web)
	second := a.Admit(web)
	repeat := a.Admit(web)
	other := a.Admit(web)
	unknown := a.Admit(web)
	for _, d := range []*Decision{repeat, other, unknown} {
		wantDrop(t, d, spool.ReasonConcurrency)
	}
	if got := traced(t, other, "b"); got != spool.ReasonConcurrency {
		t.Errorf("%q: both captures of the namespace are in use", got)
	}
	traced(t, first, "a")
	traced(t, second, "a")
	first.Done(kept)
	if got := traced(t, repeat, "a"); got != spool.ReasonRepeated {
		t.Errorf("%q: the location has reached its limit", got)
	}
	if got := traced(t, unknown, ""); got != spool.ReasonConcurrency {
		t.Errorf("%q: a crash without a stack may be a repeat", got)
	}
	if got := traced(t, other, "b"); got != "" {
		t.Errorf("the dump of the other bug is dropped for %s", got)
	}
	for _, d := range []*Decision{second, repeat, other, unknown} {
		d.Done(kept)
	}
	if got := a.Counts(web); got.Kept != 3 || got.Suppressed != 2 || a.Active() != 0 {
		t.Errorf("%+v, %d active captures", got, a.Active())
	}
}

func TestRepeatsOfACrashLoopDoNotUseUpTheLimit(t *testing.T) {
	a := New(config)
	for range 1000 {
		d := a.Admit(web)
		if traced(t, d, "a") != "" {
			d.Done(suppressed(spool.ReasonRepeated))
		} else {
			d.Done(kept)
		}
	}
	d := a.Admit(web)
	wantDrop(t, d, spool.ReasonRateLimit) // such crashes are not copied before their stack is known
	if got := traced(t, d, "b"); got != "" {
		t.Errorf("the dump of another bug is dropped for %s", got)
	}
}

func TestCapturesInProgressRespectTheHourlyLimit(t *testing.T) {
	c := config
	c.MaxConcurrent = 100
	a := New(c)
	var all []*Decision
	for range 10 {
		all = append(all, a.Admit(web))
	}
	n := 0
	for _, d := range all {
		if traced(t, d, "") == "" {
			n++
		}
	}
	if n != c.MaxPerHour {
		t.Errorf("%d dumps are kept, want %d", n, c.MaxPerHour)
	}
}

func TestOnlyCompleteDumpsCountForTheirLocation(t *testing.T) {
	for name, o := range map[string]spool.Outcome{
		"truncated": {Size: 1, Truncated: spool.ReasonKilled}, "no core": {Suppressed: spool.ReasonNoSpace},
	} {
		a := New(config)
		for range config.MaxPerLocation {
			d := a.Admit(web)
			traced(t, d, "a")
			d.Done(o)
		}
		if got := traced(t, a.Admit(web), "a"); got != "" {
			t.Errorf("%s: the first complete dump is dropped for %s", name, got)
		}
	}
}

func TestCanceledDumpIsNotCounted(t *testing.T) {
	a := New(config)
	for range 10 {
		d := a.Admit(web)
		if got := traced(t, d, "a"); got != "" {
			t.Errorf("dropped for %s", got)
		}
		d.Cancel()
	}
	if got := a.Counts(web); got.Kept != 0 || got.Suppressed != 0 || a.Active() != 0 {
		t.Errorf("%+v, %d active captures", got, a.Active())
	}
}

func TestKnownLocationIsLimitedBeforeTheCapture(t *testing.T) {
	a := New(config)
	heap := web
	heap.Location = "hprof"
	a.Admit(heap).Cancel()
	for range config.MaxPerLocation {
		d := a.Admit(heap)
		wantKeep(t, d)
		d.Done(kept)
	}
	for range 2 * maxRefunds {
		d := a.Admit(heap)
		if d.Reason != spool.ReasonRepeated || !d.OwnLimit {
			t.Fatalf("Admit = %+v, want a repeat that the limit of the workload drops", d)
		}
		d.Cancel()
	}
	wantKeep(t, a.Admit(web))
}
