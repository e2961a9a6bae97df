// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"reflect"
	"slices"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

const tenant, admin = "_crashes/shop/u/", "_unknown/_crashes/n1/"

func TestCrashIsRecordedWhileItsCoreIsCaptured(t *testing.T) {
	for name, tc := range map[string]struct {
		change   func(*spool.Meta)
		err      error
		optedOut bool
		dir      string // "" for none yet
	}{
		"identified":       {dir: tenant},
		"privileged":       {change: func(m *spool.Meta) { m.Dumpable = 2 }, dir: admin},
		"unidentified":     {err: identity.ErrUnidentified, dir: admin},
		"identified later": {err: identity.ErrUnavailable},
		"opted out":        {optedOut: true},
		"both":             {change: func(m *spool.Meta) { m.Dumpable = 2 }, optedOut: true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			if tc.optedOut {
				f.restart(t, optOut)
			}
			f.identity.err = tc.err
			m := newMeta()
			if tc.change != nil {
				tc.change(m)
			}
			w, err := f.spool.Create(spool.NewName(m))
			must(t, err)
			defer w.Close()
			must(t, w.WriteMeta(m))
			_ = f.runAt(t.Context(), traced, w.Name()) // the records show the result
			must(t, f.recorder.Finish(t.Context()))
			if tc.dir == "" && len(f.store.cores) > 0 || tc.dir != "" && !slices.Equal(f.store.cores[tc.dir], []v1alpha1.CoreState{v1alpha1.CorePending}) {
				t.Errorf("records %v", f.store.cores)
			}
		})
	}
}

func TestScanRecordsWhatWasMissed(t *testing.T) {
	f := newFixture(t)
	f.identity.err = identity.ErrUnavailable
	f.entry(t, 0, spool.Outcome{})
	f.entry(t, 0, spool.Outcome{Answered: true, Suppressed: spool.ReasonRateLimit})
	f.scanOnce(t)
	must(t, f.recorder.Finish(t.Context()))
	if len(f.store.cores) > 0 || f.ready(t) != 2 {
		t.Fatalf("records of unidentified crashes %v, %d entries remain", f.store.cores, f.ready(t))
	}
	f.identity.err = nil
	for range 2 {
		f.scanOnce(t)
		must(t, f.recorder.Finish(t.Context()))
	}
	slices.Sort(f.store.cores[tenant])
	if want := []v1alpha1.CoreState{v1alpha1.CoreMissing, v1alpha1.CorePending}; !slices.Equal(f.store.cores[tenant], want) || f.ready(t) != 1 {
		t.Errorf("records %v, %d entries remain", f.store.cores, f.ready(t))
	}
}

func TestUploadEndsTheStatePending(t *testing.T) {
	f := newFixture(t)
	f.entry(t, 0, spool.Outcome{Answered: true})
	f.scanOnce(t)
	o, err := f.offered[0].Open()
	must(t, err)
	must(t, errors.Join(o.File.Remove(), o.File.Close(), f.recorder.Finish(t.Context())))
	if got := f.store.cores[tenant]; !slices.Equal(got, []v1alpha1.CoreState{v1alpha1.CorePending, v1alpha1.CoreStored}) {
		t.Errorf("records %v", got)
	}
}

func TestSnapshotIsRecordedBeforeItsCoreAndMarkedAfterwards(t *testing.T) {
	for name, tc := range map[string]struct {
		outcome spool.Outcome
		want    v1alpha1.SnapshotStatus
	}{
		"exact": {
			spool.Outcome{HoldMicros: 300, AfterStacksMicros: 2_000_000},
			v1alpha1.SnapshotStatus{Exact: true, PauseMilliseconds: 1, AfterStacksMilliseconds: 2000},
		},
		"shared memory has changed": {
			spool.Outcome{HoldMicros: 300, Inexact: true, OnlyPrivateExact: true},
			v1alpha1.SnapshotStatus{OnlyPrivateExact: true, PauseMilliseconds: 1},
		},
		"inexact":           {spool.Outcome{HoldMicros: 500_000, Inexact: true}, v1alpha1.SnapshotStatus{PauseMilliseconds: 500}},
		"writer was killed": {spool.Outcome{Error: spool.ReasonAbandoned.Text()}, v1alpha1.SnapshotStatus{}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			m := newMeta()
			m.Snapshot = true
			m.Original = true
			m.Signal = 0
			w, err := f.spool.Create(spool.NewName(m))
			must(t, err)
			must(t, w.WriteMeta(m))
			_ = f.runAt(t.Context(), traced, w.Name()) // the records show the result
			must(t, f.recorder.Finish(t.Context()))
			if c := f.store.last; c == nil || !c.Spec.Process.Snapshot || c.Status.Core != (v1alpha1.CoreStatus{State: v1alpha1.CorePending}) {
				t.Fatalf("want a record that claims nothing about the core yet: %+v", c)
			}
			must(t, errors.Join(w.WriteFile(spool.CoreFile, []byte("core")), w.Finish(tc.outcome)))
			f.scanOnce(t)
			o, err := f.offered[0].Open()
			must(t, err)
			must(t, errors.Join(o.File.Remove(), o.File.Close(), f.recorder.Finish(t.Context())))
			for record, got := range map[string]*v1alpha1.SnapshotStatus{
				"dump": o.Record.Status.Snapshot, "crash of the dump": o.Record.PodCrash().Status.Core.Snapshot, "crash": f.store.last.Status.Core.Snapshot,
			} {
				if !reflect.DeepEqual(got, &tc.want) {
					t.Errorf("%s: %+v, want %+v", record, got, tc.want)
				}
			}
		})
	}
}
