// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

// workload is the workload of checkout.
var checkoutPod = checkout().AdmissionPod()

func TestIdentityAndContextAreSavedDuringTheCrash(t *testing.T) {
	f := newFixture(t)
	w, crash := f.begin(t)
	if v := f.Decide(t.Context(), crash); v.Action != capture.Keep || !f.inProgress(crash.Entry) {
		t.Fatalf("Decide = %+v, want Keep and a crash in progress", v)
	}
	e := f.end(t, w, crash, spool.Outcome{Answered: true})
	data, err := e.ReadFile(spool.IdentityFile, 1<<16)
	must(t, err)
	if got, err := identity.DecodeContainer(data); err != nil || got.Pod != "checkout" {
		t.Errorf("saved identity = %+v, %v; want the pod checkout", got, err)
	}
	// Gather returned one file and an error.
	if data, err := e.ReadFile(spool.ContextDir+"/pod.json", 100); err != nil || string(data) != "checkout" {
		t.Errorf("saved pod.json = %q, %v; want checkout", data, err)
	}
	if c := f.admitter.Counts(checkoutPod); c.Kept != 1 || f.admitter.Active() != 0 {
		t.Errorf("%+v, %d active captures", c, f.admitter.Active())
	}
}

func TestIdentityIsRetriedWhileUnavailable(t *testing.T) {
	f := newFixture(t)
	f.identity.errs = []error{identity.ErrUnavailable, identity.ErrUnavailable}
	w, crash := f.begin(t)
	if d := f.Decide(t.Context(), crash); d.Action != capture.Keep || !d.Provisional {
		t.Errorf("%+v: the pod may have opted out", d)
	}
	e := f.end(t, w, crash, spool.Outcome{})
	if _, err := e.ReadFile(spool.IdentityFile, 1<<16); err != nil || f.identity.requests != 3 {
		t.Errorf("%d requests, %v", f.identity.requests, err)
	}
}

func TestDumpIsKeptUntilThePodIsKnownToHaveOptedIn(t *testing.T) {
	f := newFixture(t)
	f.opts.Admitter = admission.New(admission.Config{OptedOutAction: capture.Drop, MaxSize: 1 << 30, MaxPerHour: 10, MaxConcurrent: 4})
	f.identity.errs = []error{identity.ErrUnavailable}
	w, crash := f.begin(t)
	if d := f.Decide(t.Context(), crash); d.Action != capture.Keep || !d.Provisional {
		t.Errorf("%+v: the pod may have opted in", d)
	}
	f.end(t, w, crash, spool.Outcome{})
	_, crash = f.begin(t)
	if d := f.Decide(t.Context(), crash); d.Action != capture.Drop {
		t.Errorf("%+v: the pod has not opted in", d)
	}
	f.Ended(crash)
	f.wait(t, crash.Entry)
}

func TestContradictoryIdentityIsNotRetried(t *testing.T) {
	f := newFixture(t)
	f.identity.errs = []error{identity.ErrUnidentified, identity.ErrUnidentified, identity.ErrUnidentified}
	w, crash := f.begin(t)
	f.Decide(t.Context(), crash)
	e := f.end(t, w, crash, spool.Outcome{Answered: true})
	if _, err := e.ReadFile(spool.IdentityFile, 1<<16); err == nil || f.identity.requests != 1 {
		t.Errorf("%d requests, %v", f.identity.requests, err)
	}
}

func TestUnverifiedProcessIsNotIdentified(t *testing.T) {
	f := newFixture(t)
	w, crash := f.begin(t)
	crash.Meta.Verified = false
	if v := f.Decide(t.Context(), crash); v.Action != capture.Keep {
		t.Errorf("Decide = %+v, want Keep", v)
	}
	f.end(t, w, crash, spool.Outcome{Answered: true})
	if f.identity.requests != 0 {
		t.Errorf("%d requests", f.identity.requests)
	}
}

func TestDroppedDumpHasIdentityButNoContext(t *testing.T) {
	f := newFixture(t)
	f.identity.result.Annotations = map[string]string{"coredump.example.io/capture": "disabled"}
	w, crash := f.begin(t)
	if v := f.Decide(t.Context(), crash); v.Action != capture.Drop || v.Reason != spool.ReasonOptedOut {
		t.Fatalf("Decide = %+v, want Drop because the pod opted out", v)
	}
	e := f.end(t, w, crash, spool.Outcome{Answered: true, Suppressed: spool.ReasonOptedOut})
	if _, err := e.ReadFile(spool.IdentityFile, 1<<16); err != nil {
		t.Error(err)
	}
	if files, _ := e.ContextFiles(); len(files) != 0 {
		t.Errorf("context files = %v, want none", files)
	}
}

// If a decision is late, corepipe captures the dump without it. The uploader must not use the entry
// before the Handler has finished, and counts the dump.
func TestLateDecisionIsCanceled(t *testing.T) {
	f := newFixture(t)
	f.identity.wait = make(chan struct{})
	w, crash := f.begin(t)
	decided := make(chan struct{})
	go func() { defer close(decided); f.Decide(t.Context(), crash) }()
	for !f.inProgress(crash.Entry) {
		time.Sleep(time.Millisecond) // until Decide has started
	}
	finish(t, w, spool.Outcome{Answered: false})
	close(f.identity.wait)
	<-decided
	f.Ended(crash)
	f.wait(t, crash.Entry)
	if c := f.admitter.Counts(checkoutPod); c.Kept != 0 || c.Suppressed != 0 || f.admitter.Active() != 0 {
		t.Errorf("%+v, %d active captures; the dump would be counted twice", c, f.admitter.Active())
	}
}

func TestKilledCaptureIsNotCounted(t *testing.T) {
	f := newFixture(t)
	w, crash := f.begin(t)
	f.Decide(t.Context(), crash)
	if f.admitter.Active() != 1 {
		t.Fatal("the capture is not active")
	}
	w.Close() // the kernel does this when corepipe is killed
	f.Ended(crash)
	f.wait(t, crash.Entry)
	if c := f.admitter.Counts(checkoutPod); c.Kept != 0 || f.admitter.Active() != 0 {
		t.Errorf("%+v, %d active captures", c, f.admitter.Active())
	}
}

func TestWaitCancelsWorkWhenItsContextEnds(t *testing.T) {
	f := newFixture(t)
	f.gathered = func(ctx context.Context) { <-ctx.Done() }
	w, crash := f.begin(t)
	f.Decide(t.Context(), crash)
	finish(t, w, spool.Outcome{Answered: true})
	f.Ended(crash)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	f.Wait(ctx)
	f.wait(t, crash.Entry)
}

// Package identity omits other annotations of pods.
func TestAnnotationsHaveThePrefix(t *testing.T) {
	for _, key := range []string{podcopy.Annotation, admission.KeyCapture, admission.KeyMaxSize,
		admission.KeyMaxPerHour} {
		if !strings.HasPrefix(key, identity.AnnotationPrefix) {
			t.Errorf("%s is ignored in annotations", key)
		}
	}
}
