// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

var disabled = map[string]string{admission.KeyCapture: admission.Disabled}

// newOutage returns a fixture that confirms no settings until identity.labels is set.
func newOutage(t *testing.T, changes ...func(*testOptions)) *fixture {
	t.Helper()
	f := newFixture(t, changes...)
	f.identity.result.Unconfirmed = true
	return f
}

// published scans the spool, and returns the cores that can be uploaded.
func (f *fixture) published(t *testing.T) (cores [][]byte) {
	t.Helper()
	f.scanOnce(t)
	must(t, f.recorder.Finish(t.Context()))
	for _, d := range f.offered {
		if o, err := d.Open(); err == nil {
			core, err := io.ReadAll(o.File)
			must(t, errors.Join(err, o.File.Close()))
			cores = append(cores, core)
		}
	}
	return cores
}

func TestSlowAnswerDecidesAboutRecordAndPrograms(t *testing.T) {
	for _, value := range []string{admission.Enabled, admission.Disabled} {
		f := newOutage(t)
		f.identity.labels = map[string]string{admission.KeyCapture: value, admission.KeyStoreModules: admission.Enabled}
		f.crash(t)
		if want := value == admission.Enabled; len(f.recorded) > 0 != want || len(f.stored) > 0 != want {
			t.Errorf("capture=%s: records %v and programs %v before the scan, want them: %t", value, f.recorded, f.stored, want)
		}
	}
}

func TestUnconfirmedSettingsDropOnlyForAnExplicitOptOut(t *testing.T) {
	for want, labels := range map[capture.Action]map[string]string{capture.Keep: nil, capture.Drop: disabled} {
		f := newOutage(t, func(o *testOptions) { o.Admitter = admission.New(admission.Config{MaxPerHour: 1, MaxConcurrent: 1}) })
		f.identity.result.NamespaceLabels = labels
		w, crash := f.begin(t)
		d := f.Decide(t.Context(), crash)
		f.end(t, w, crash, spool.Outcome{Answered: true, Suppressed: d.Reason})
		if d.Action != want {
			t.Errorf("with capture disabled by default and the labels %v, Decide = %+v, want %s", labels, d, want)
		}
	}
}

func TestKnownPodNeverBecomesUnidentifiedAgainstItsOptOut(t *testing.T) {
	f := newOutage(t)
	f.identity.result.Container = ""
	f.identity.errs = []error{identity.ErrUnavailable, identity.ErrUnavailable}
	f.entry(t, 2*identity.IdentifyTimeout, spool.Outcome{})
	waiting := len(f.published(t))
	f.identity.labels = disabled
	if n := waiting + len(f.published(t)); n != 0 || f.ready(t) != 0 {
		t.Errorf("%d cores are uploaded and %d remain, want none", n, f.ready(t))
	}
}

func TestCrashLoopDoesNotFillTheSpoolDuringAnOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newOutage(t)
		for range maxWithoutCore + 3 {
			f.entry(t, 0, spool.Outcome{Answered: true, Suppressed: spool.ReasonRateLimit})
		}
		if f.published(t); f.ready(t) != maxWithoutCore || f.lost != 3 || f.store.last != nil {
			t.Errorf("%d entries wait, %d are lost, record %v; want %d, 3 and none", f.ready(t), f.lost, f.store.last, maxWithoutCore)
		}
	})
}

func TestExitsWaitForTheSettingsOfTheirNamespace(t *testing.T) {
	for want, labels := range map[string]map[string]string{"": disabled, "KeyError in render": {}} {
		synctest.Test(t, func(t *testing.T) {
			f := newOutage(t)
			r := &fakeRuntime{}
			f.recordExits(t, r, "KeyError")
			r.end("shop", "app", 1, "Error")
			if got := f.watch(t, 2*identity.IdentifyTimeout); len(got)+len(f.recorded) != 0 {
				t.Errorf("during the outage, %q are reported and %q recorded, want none", got, f.recorded)
			}
			f.identity.labels = labels
			if got := strings.Join(f.watch(t, promised), ""); got != want {
				t.Errorf("with the labels %v, %q is reported, want %q", labels, got, want)
			}
		})
	}
}
