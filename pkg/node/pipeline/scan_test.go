// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
)

func TestDumpIsOfferedRepeatedlyAndReportedOnce(t *testing.T) {
	f := newFixture(t)
	f.entry(t, 0, spool.Outcome{Answered: true})
	for range 3 {
		if f.scanOnce(t); len(f.offered) != 1 {
			t.Fatalf("offered %d", len(f.offered))
		}
	}
	f.restart(t)
	f.scanOnce(t)
	if len(f.offered) != 1 || len(f.reports) != 1 || !f.reports[0].Container.Verified || f.reports[0].Name() == "" ||
		f.reports[0].Container.Pod != "checkout" {
		t.Errorf("offered %d, reports %+v", len(f.offered), f.reports)
	}
}

func TestDumpsWithoutDecisionAreCounted(t *testing.T) {
	f := newFixture(t)
	f.entry(t, 0, spool.Outcome{Answered: true})
	f.entry(t, 0, spool.Outcome{})
	f.entry(t, 0, spool.Outcome{Truncated: spool.ReasonKilled})
	f.entry(t, 0, spool.Outcome{Suppressed: spool.ReasonNoSpace})
	f.entry(t, 0, spool.Outcome{Suppressed: spool.ReasonOptedOut})
	f.scanOnce(t)
	pod := f.identity.result.AdmissionPod()
	if c := f.opts.Admitter.Counts(pod); c.Kept != 0 || c.Unanswered != 2 || c.Suppressed != 1 {
		t.Errorf("counted %+v, want none for the limit, 2 without a decision, and 1 suppressed", c)
	}
}

// A provisional decision applies the hourly limit, so the dump must count for it. Otherwise a pod
// that always crashes before its status has the container would have no limit.
func TestOnlyDumpsWithADecisionUseUpTheHour(t *testing.T) {
	for name, c := range map[string]struct {
		outcome spool.Outcome
		want    capture.Action
	}{
		"no decision":          {spool.Outcome{}, capture.Keep},
		"provisional decision": {spool.Outcome{Provisional: true}, capture.Drop},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			for range 15 {
				f.entry(t, 0, c.outcome)
			}
			f.scanOnce(t)
			if len(f.offered) != 15 {
				t.Errorf("%d of 15 dumps are offered for upload, want all", len(f.offered))
			}
			if d := f.opts.Admitter.Admit(f.identity.result.AdmissionPod()); d.Action != c.want {
				t.Errorf("the next crash gets the decision %+v, want %s", d.Decision, c.want)
			}
		})
	}
}

// Otherwise a full disk would fill the log, and the dump would be counted several times.
func TestDumpIsReportedOnceIfTheMarkCannotBeWritten(t *testing.T) {
	f := newFixture(t)
	name := f.entry(t, 0, spool.Outcome{Answered: true})
	must(t, os.MkdirAll(filepath.Join(f.spool.ReadyPath(), name, "."+reportedFile+".tmp", "x"), 0o700))
	for range 3 {
		f.scanOnce(t)
	}
	o, err := f.offered[0].Open()
	must(t, err)
	defer o.File.Close()
	if len(f.reports) != 1 {
		t.Errorf("%d reports", len(f.reports))
	}
}

// While identities are unavailable, dumps are still offered, but cannot be opened.
func TestUnavailableIdentitiesDoNotDelayTheScan(t *testing.T) {
	f := newFixture(t)
	f.identity.err = identity.ErrUnavailable
	for range 50 {
		f.entry(t, 0, spool.Outcome{Answered: true})
	}
	f.entry(t, 0, spool.Outcome{Answered: true, Suppressed: spool.ReasonRateLimit})
	f.scanOnce(t)
	if len(f.offered) != 50 || len(f.reports) != 0 || f.ready(t) != 51 {
		t.Fatalf("offered %d, %d reports, %d entries remain", len(f.offered), len(f.reports), f.ready(t))
	}
	waiting := f.offered[7]
	if _, err := waiting.Open(); !errors.Is(err, upload.ErrIdentity) {
		t.Errorf("Open = %v, want ErrIdentity", err)
	}
	f.identity.err = nil
	f.scanOnce(t)
	o, err := waiting.Open()
	must(t, err)
	defer o.File.Close()
	if o.Record.Namespace != "shop" || o.Record.Spec.Capture.Identity != v1alpha1.IdentityVerified {
		t.Errorf("record = %+v, want a verified one in the namespace shop", o.Record)
	}
	if len(f.reports) != 51 || f.ready(t) != 50 {
		t.Errorf("%d reports, %d entries remain", len(f.reports), f.ready(t))
	}
}

// Each entry is eventually identified, even if all requests are slow.
func TestScanHasATimeLimitAndTheNextOneContinues(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		const entries, perScan = 7, 3 // the third request ends after scanBudget
		for range entries {
			f.entry(t, 0, spool.Outcome{})
			time.Sleep(time.Second) // the names are in the order of the crashes
		}
		names, err := f.spool.Ready()
		must(t, err)
		f.identity.err = identity.ErrUnavailable
		f.identity.takes = 2 * time.Second
		for scan := range 4 {
			f.identity.crashes = nil
			_ = f.completeAll(t.Context(), nil, names)
			var got, want []int64
			for i := range perScan {
				e, err := f.spool.Entry(names[(scan*perScan+i)%entries])
				must(t, err)
				meta, err := e.Meta()
				must(t, errors.Join(err, e.Close()))
				want = append(want, meta.CrashTime)
			}
			for _, at := range f.identity.crashes {
				got = append(got, at.UnixNano())
			}
			if !slices.Equal(got, want) {
				t.Errorf("scan %d looked up the crashes at %v, want %v", scan, got, want)
			}
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		f.identity.crashes = nil
		if _ = f.completeAll(ctx, nil, names); len(f.identity.crashes) != 0 {
			t.Error("requests after the end of the context")
		}
	})
}

func TestEntriesInProgressAreIgnored(t *testing.T) {
	f := newFixture(t)
	name := f.entry(t, 0, spool.Outcome{})
	f.sessions[name] = &session{}
	if f.scanOnce(t); len(f.offered) != 0 || f.identity.requests != 0 {
		t.Errorf("offered %d", len(f.offered))
	}
	delete(f.sessions, name)
	if f.scanOnce(t); len(f.offered) != 1 {
		t.Errorf("offered %d", len(f.offered))
	}
}

// Many limits apply before the settings of the pod are known, or without the node handler.
// Administrators must not see the memory of a pod that has opted out either.
func TestPodThatHasOptedOutLeavesNothing(t *testing.T) {
	for name, tc := range map[string]struct {
		outcome    spool.Outcome
		privileged bool
		kept       bool
	}{
		"dump without a decision":            {},
		"dump of a privileged process":       {privileged: true},
		"dump with a decision":               {outcome: spool.Outcome{Answered: true}, kept: true}, // before the pod opted out
		"too many captures":                  {outcome: spool.Outcome{Suppressed: spool.ReasonConcurrency}},
		"interrupted capture":                {outcome: spool.Outcome{Suppressed: spool.ReasonAbandoned}},
		"dump suppressed with a decision":    {outcome: spool.Outcome{Suppressed: spool.ReasonRateLimit, Answered: true}},
		"dump suppressed without a decision": {outcome: spool.Outcome{Suppressed: spool.ReasonRateLimit}},
	} {
		for _, uploadFirst := range []bool{false, true} { // an upload can start before the scan has reported the dump
			if uploadFirst && tc.outcome.Suppressed != "" {
				continue
			}
			t.Run(fmt.Sprint(name, ", upload first ", uploadFirst), func(t *testing.T) {
				f := newFixture(t, optOut)
				m := newMeta()
				if tc.privileged {
					m.Dumpable = 2
				}
				d := f.dump(f.entryOf(t, m, tc.outcome))
				if uploadFirst {
					f.identity.err = identity.ErrUnavailable
					f.scanOnce(t)
					if _, err := f.offered[0].Open(); !errors.Is(err, upload.ErrIdentity) {
						t.Errorf("Open before the settings of the pod are known = %v, want ErrIdentity", err)
					}
					f.identity.err = nil
				}
				f.scanOnce(t)
				must(t, f.recorder.Finish(t.Context()))
				if _, err := d.Open(); errors.Is(err, upload.ErrGone) == tc.kept || len(f.store.cores) > 0 != tc.kept {
					t.Errorf("opened with %v, records %v", err, f.store.cores)
				}
				if len(f.reports) != 1 || (f.reports[0].Suppressed() == spool.ReasonOptedOut) == tc.kept {
					t.Errorf("reports %+v", f.reports)
				}
			})
		}
	}
}

func TestCanceledLookupIsNoResult(t *testing.T) {
	f := newFixture(t)
	f.identity.wait = make(chan struct{})
	name := f.entry(t, 2*identity.IdentifyTimeout, spool.Outcome{Answered: true})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if err := f.runAt(ctx, scanned, name); err == nil || errors.Is(err, identity.ErrUnidentified) || len(f.reports) != 0 {
		t.Errorf("%v, %d reports", err, len(f.reports))
	}
}

func TestInvalidEntryIsQuarantined(t *testing.T) {
	f := newFixture(t)
	name := f.entry(t, 0, spool.Outcome{})
	e, err := f.spool.Entry(name)
	must(t, err)
	must(t, errors.Join(e.WriteFile(spool.OutcomeFile, []byte("{")), e.Close()))
	f.scanOnce(t)
	quarantined, err := f.spool.Quarantined()
	must(t, err)
	if len(quarantined) != 1 || len(f.offered) != 0 || f.ready(t) != 0 {
		t.Errorf("quarantined %v, offered %d, %d entries remain", quarantined, len(f.offered), f.ready(t))
	}
}

func TestRunOffersNewEntriesUntilItsContextEnds(t *testing.T) {
	offered := make(chan upload.Dump, 8)
	f := newFixture(t, func(o *testOptions) { o.offer = func(d upload.Dump) bool { offered <- d; return true } })
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- f.Run(ctx) }()
	name := f.entry(t, 0, spool.Outcome{Answered: true})
	f.Rescan()
	if d := <-offered; d.Path() != "spool/"+name {
		t.Errorf("offered %s", d.Path())
	}
	if err := f.Alive(); err != nil {
		t.Error(err)
	}
	cancel()
	if err := <-done; err != nil || !f.Scanned() {
		t.Errorf("%v, scanned %v", err, f.Scanned())
	}
}

func TestRunEndsIfTheSpoolIsReplaced(t *testing.T) {
	f := newFixture(t)
	done := make(chan error, 1)
	go func() { done <- f.Run(t.Context()) }()
	must(t, os.Rename(f.spool.Path(), f.spool.Path()+".old"))
	f.Rescan()
	if err := <-done; !errors.Is(err, spool.ErrReplaced) {
		t.Errorf("Run = %v, want ErrReplaced", err)
	}
}
