// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package reporting

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	eventsv1 "k8s.io/api/events/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/spool"
)

func TestP5_EventsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, events := newReporter()
		for i := range 10_000 {
			c := newTestCrash()
			c.Container.PodUID = fmt.Sprint(i)
			r.CaptureEnded(t.Context(), c, admission.Counts{})
		}
		if got := events.take(); len(got) != eventsBurst {
			t.Errorf("%d Events at once", len(got))
		}
		if r.limits.Len() > maxLimiters {
			t.Errorf("%d limiters are stored", r.limits.Len())
		}
		r, events = newReporter()
		for range 100 {
			r.CaptureEnded(t.Context(), newTestCrash(), admission.Counts{})
		}
		if got := events.take(); len(got) != eventKinds[Captured].burst {
			t.Errorf("%d Events for one pod", len(got))
		}
	})
}

func TestEventsOfLogsHideNeitherAReportNorACore(t *testing.T) {
	r, events := newReporter()
	for _, from := range []spool.Collected{{File: "gc.log", Format: "file", Spare: true}, {File: "hs_err", Format: "file"}, {File: "core"}} {
		for range 10 {
			c := newTestCrash()
			c.Meta.Collected = &from
			r.CaptureEnded(t.Context(), c, admission.Counts{})
			c.Outcome.Suppressed = spool.ReasonRateLimit
			r.FileRefused(t.Context(), c, false)
		}
		got := map[EventReason]int{}
		for _, e := range events.take() {
			got[EventReason(e.reason)]++
		}
		if got[Captured] != eventKinds[Captured].burst || got[FileRefused] != eventKinds[FileRefused].burst {
			t.Errorf("%s has the Events %v, want a whole burst of both reasons", from.File, got)
		}
	}
}

func TestNodeProblemsCreateNodeEvents(t *testing.T) {
	r, events := newReporter()
	before := value(t, `host_drift_total{setting="core_pattern"}`)
	for range 10 {
		r.SettingsRestored(t.Context(), "core_pattern", `core_pattern was "core"`)
		r.SettingsRefused(t.Context(), `core_pattern is "|/bin/false"`)
		r.spoolFull(t.Context(), "10 GiB of 10 GiB are used")
		r.StoreUnavailable(t.Context(), "connection refused\x1b[31m")
	}
	got := events.take()
	if len(got) != 5 { // two of the first reason, one of each other reason
		t.Errorf("%d Events", len(got))
	}
	for _, e := range got {
		if e.on.Kind != "Node" || e.on.Name != "node-1" || e.on.UID != "node-1" || e.on.Namespace != "" || e.kind != "Warning" || !isPrintable(e.note) {
			t.Errorf("Event = %+v, want a printable warning on the Node node-1, without namespace", e)
		}
	}
	if value(t, `host_drift_total{setting="core_pattern"}`) != before+10 {
		t.Error("a metric did not increase")
	}
}

func TestEventsAreSentToAPIServer(t *testing.T) {
	client := fake.NewClientset()
	created := make(chan *eventsv1.Event, 10)
	client.PrependReactor("create", "events", func(a clienttesting.Action) (bool, runtime.Object, error) {
		e := a.(clienttesting.CreateAction).GetObject().(*eventsv1.Event)
		created <- e.DeepCopy()
		if e.Reason == string(SpoolFull) {
			return true, nil, apierrors.NewForbidden(eventsv1.Resource("events"), e.Name, errors.New("no"))
		}
		return true, e, nil
	})
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	recorder, err := NewRecorder(ctx, client.EventsV1())
	if err != nil {
		t.Fatal(err)
	}
	r := New(recorder, "node-1")
	sent := value(t, `events_total{reason="CoreDumpCaptured",result="sent"}`)
	failed := value(t, `events_total{reason="CoreDumpSpoolFull",result="failed"}`)
	for i, report := range []func(){
		func() { r.CaptureEnded(ctx, newTestCrash(), admission.Counts{}) },
		func() { r.spoolFull(ctx, "full") },
	} {
		report()
		e := <-created
		wantNamespace := "shop"
		wantKind := "Pod"
		if i == 1 {
			wantNamespace = "default"
			wantKind = "Node"
		}
		if e.Namespace != wantNamespace || e.Regarding.Kind != wantKind || e.ReportingController != reportingController || e.ReportingInstance == "" || e.Type != "Warning" || e.EventTime.IsZero() {
			t.Errorf("Event = %+v, want a warning on a %s in %s, with controller, instance and time",
				e, wantKind, wantNamespace)
		}
	}
	for value(t, `events_total{reason="CoreDumpCaptured",result="sent"}`) != sent+1 ||
		value(t, `events_total{reason="CoreDumpSpoolFull",result="failed"}`) != failed+1 {
		time.Sleep(time.Millisecond)
	}
}
