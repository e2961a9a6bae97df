// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admission

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
)

var (
	config = Config{Capture: true, OptedOutAction: capture.Drop, MaxSize: 1 << 30, MaxPerHour: 3, MaxPerLocation: 2,
		MaxPerNamespace: 7, MaxConcurrent: 4}
	web = Pod{Namespace: "shop", OwnerKind: "ReplicaSet", OwnerName: "web-5d4", Name: "web-5d4-x", UID: "u1"}
)

var kept = spool.Outcome{Size: 4096, PromisedSize: 4096}

func suppressed(r spool.Reason) spool.Outcome { return spool.Outcome{Suppressed: r} }

func wantDrop(t *testing.T, d *Decision, reason spool.Reason) {
	t.Helper()
	if d.Action != capture.Drop || d.Reason != reason {
		t.Errorf("%+v: want reason %s", d.Decision, reason)
	}
}

func wantKeep(t *testing.T, d *Decision) {
	t.Helper()
	if d.Action != capture.Keep {
		t.Errorf("%+v: want Keep", d.Decision)
	}
}

func TestRateLimitKeepsTheFirstDumpsOfAnHour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := New(config)
		for range 3 {
			d := a.Admit(web)
			wantKeep(t, d)
			d.Done(kept)
		}
		for range 241 {
			wantDrop(t, a.Admit(web), spool.ReasonRateLimit)
		}
		if got := a.Counts(web); !got.Since.Equal(time.Now()) || got.Kept != 3 || got.Suppressed != 241 {
			t.Errorf("counters: %+v", got)
		}
		time.Sleep(hour - 1)
		wantDrop(t, a.Admit(web), spool.ReasonRateLimit)
		time.Sleep(time.Nanosecond)
		wantKeep(t, a.Admit(web))
		if got := a.Counts(web); !got.Since.Equal(time.Now()) || got.Kept != 1 || got.Suppressed != 0 {
			t.Errorf("counters of the next hour: %+v", got)
		}
	})
}

func TestCountersStartAgainWhenTheClockIsSetBack(t *testing.T) {
	a := New(config)
	for range 4 {
		a.Admit(web).Done(kept)
	}
	for _, w := range []*window{a.workloads[web.Workload()], a.namespaces[web.Namespace]} {
		w.Start += 2 * 3600
	}
	wantKeep(t, a.Admit(web))
}

func TestPodsOfAControllerShareTheRateLimit(t *testing.T) {
	a := New(config)
	for i := range 3 {
		s := web
		s.UID = fmt.Sprint(i)
		a.Admit(s).Done(kept)
	}
	wantDrop(t, a.Admit(web), spool.ReasonRateLimit)
	other := web
	other.Namespace = "bank"
	wantKeep(t, a.Admit(other))
}

func TestNamespaceLimitAppliesToPodsWithoutController(t *testing.T) {
	a := New(config)
	for i := range 8 {
		d := a.Admit(Pod{Namespace: "shop", Name: "p", UID: fmt.Sprint(i)})
		if i < 7 {
			wantKeep(t, d)
		} else {
			wantDrop(t, d, spool.ReasonRateLimit)
		}
		d.Done(kept)
	}
}

func TestUnidentifiedPodsShareTheRateLimit(t *testing.T) {
	a := New(config)
	for i := range 4 {
		d := a.Admit(Pod{Name: fmt.Sprint(i)})
		if d.Workload != UnidentifiedWorkload || (d.Action == capture.Keep) != (i < 3) {
			t.Errorf("crash %d: Admit = %+v, want UnidentifiedWorkload, and Keep only for the first 3", i, d)
		}
		d.Done(kept)
	}
}

func TestRepeatedDumpsDoNotCountAsKept(t *testing.T) {
	a := New(config)
	crash := func(location string) (repeated bool) {
		d := a.Admit(web)
		wantKeep(t, d)
		d.Done(kept)
		return location != "" && a.Repeated(d.Workload, "", location)
	}
	for i := range 100 {
		if repeated := crash("a"); repeated != (i >= config.MaxPerLocation) {
			t.Errorf("dump %d: repeated is %t", i, repeated)
		}
	}
	if crash("b") {
		t.Error("the first dump of another location is a repeat")
	}
	wantDrop(t, a.Admit(web), spool.ReasonRateLimit)
	if got := a.Counts(web); got.Kept != 3 || got.Suppressed != 99 {
		t.Errorf("counters: %+v", got)
	}
}

func TestEmptyDumpsDoNotCountAsKept(t *testing.T) {
	a := New(config)
	for range 5 {
		d := a.Admit(web)
		wantKeep(t, d)
		d.Done(spool.Outcome{Suppressed: spool.ReasonEmpty})
		d.Done(spool.Outcome{})
	}
	if got := a.Counts(web); got.Kept != 0 || got.Suppressed != 5 || a.Active() != 0 {
		t.Errorf("counters: %+v, %d active captures", got, a.Active())
	}
}

func TestOptedOutPodsAreDroppedOrForwardedAndNotCounted(t *testing.T) {
	s := web
	s.Annotations = map[string]string{KeyCapture: Disabled}
	a := New(config)
	wantDrop(t, a.Admit(s), spool.ReasonOptedOut)
	c := config
	c.OptedOutAction = capture.Forward
	a = New(c)
	if d := a.Admit(s); d.Action != capture.Forward || d.Reason != "" {
		t.Errorf("Admit = %+v, want Forward without a reason", d.Decision)
	}
	if len(a.workloads) != 0 || a.Active() != 0 {
		t.Error("an opted-out pod is counted")
	}
}

func TestDumpsWithoutADecisionCountForNoLimit(t *testing.T) {
	a := New(config)
	for range maxNamespaceRefunds {
		a.CountUnanswered(web, kept)
		a.CountUnanswered(web, suppressed(spool.ReasonConcurrency))
	}
	if d := a.Admit(web); d.Action != capture.Keep {
		t.Errorf("Admit = %+v, want Keep", d.Decision)
	}
	if got := a.Counts(web); got.Kept != 1 || got.Unanswered != maxNamespaceRefunds || got.Suppressed != maxNamespaceRefunds {
		t.Errorf("Counts = %+v, want 1 kept, and %d each without a decision and suppressed", got, maxNamespaceRefunds)
	}
}

func TestDumpsWithACanceledDecisionAreCounted(t *testing.T) {
	a := New(config)
	for range 3 {
		a.Count(web, kept)
	}
	a.Count(web, suppressed(spool.ReasonNoSpace))
	wantDrop(t, a.Admit(web), spool.ReasonRateLimit)
	if got := a.Counts(web); got.Kept != 3 || got.Suppressed != 2 {
		t.Errorf("counters: %+v", got)
	}
}

func TestP5_CrashLoopHasLimitedCost(t *testing.T) {
	a := New(config)
	captures := 0
	for range 100_000 {
		d := a.Admit(web)
		if d.Action == capture.Keep {
			captures++
			d.Done(spool.Outcome{Suppressed: spool.ReasonRepeated})
		}
	}
	if captures > maxRefunds+config.MaxPerHour {
		t.Errorf("%d captures without a dump were admitted", captures)
	}
	for i := range 20_000 {
		s := Pod{Namespace: fmt.Sprint(i), Name: "p", Annotations: map[string]string{KeyMaxSize: fmt.Sprint(i, "x")}}
		a.Admit(s).Done(spool.Outcome{})
	}
	if len(a.workloads) != maxWorkloads || len(a.namespaces) != maxNamespaces || a.reported.Len() != maxReported {
		t.Errorf("%d workloads, %d namespaces, %d invalid settings are stored", len(a.workloads), len(a.namespaces),
			a.reported.Len())
	}
	own, _ := a.windows(web.Workload())
	for i := range 1000 {
		own.countLocation(fmt.Sprint(i), 1)
	}
	if len(own.Locations) > maxLocations {
		t.Errorf("%d crash locations", len(own.Locations))
	}
}

func BenchmarkAdmit(b *testing.B) {
	a := New(config)
	for b.Loop() {
		a.Admit(web).Done(kept)
	}
}

func TestSpareDumpsGetHalfOfEachLimit(t *testing.T) {
	for name, test := range map[string]struct {
		workload, location, namespace int
		atLeastOne                    bool
		want                          int
		onlySpare, ownLimit           bool
	}{
		"workload":              {10, 0, 0, true, 5, true, false},
		"location":              {10, 3, 0, true, 1, true, false},
		"namespace":             {10, 0, 4, true, 2, true, false},
		"one for the workload":  {1, 0, 0, true, 1, false, true},
		"one for the location":  {10, 1, 0, true, 1, false, true},
		"one for the namespace": {10, 0, 1, true, 1, false, false},
		"none for a snapshot":   {1, 0, 0, false, 0, true, false},
	} {
		a := New(Config{
			Capture: true, MaxPerHour: test.workload, MaxPerLocation: test.location, MaxPerNamespace: test.namespace, MaxConcurrent: 2,
		})
		p := Pod{Namespace: "shop", Location: "hprof", Spare: true, AtLeastOne: test.atLeastOne}
		for range test.workload {
			a.Admit(p).Done(kept)
		}
		d := a.Admit(p)
		if got := a.Counts(p).Kept; got != test.want || d.OnlySpare != test.onlySpare || d.OwnLimit != test.ownLimit {
			t.Errorf("%s: %d dumps are kept, then OnlySpare is %t and OwnLimit %t; want %d, %t and %t",
				name, got, d.OnlySpare, d.OwnLimit, test.want, test.onlySpare, test.ownLimit)
		}
	}
}
