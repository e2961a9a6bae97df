// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"os"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/runtime"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish/reporting"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage"
)

// eventRecorder records the reasons of Events.
type eventRecorder struct{ list []string }

func (r *eventRecorder) Eventf(_, _ runtime.Object, _, reason, _, _ string, _ ...any) {
	r.list = append(r.list, reason)
}

func (r *eventRecorder) has(reason reporting.EventReason) bool {
	return slices.Contains(r.list, string(reason))
}

// replaceSpool lets others write to the spool, and continues with a new one, as the program does.
func (f *fixture) replaceSpool(t *testing.T) {
	t.Helper()
	must(t, os.Chmod(f.spool.Path(), 0o777))
	next, err := spool.Open(f.spool.Path())
	must(t, err)
	t.Cleanup(func() { next.Close() })
	f.spool = next
	f.restart(t)
	events := &eventRecorder{}
	reporting.SpoolMonitor{Spool: next, Reporter: reporting.New(events, "n1")}.RecoverUnsafe(t.Context(), f.Rescan)
	if len(events.list) != 1 || !events.has(reporting.HostSettingsChanged) {
		t.Errorf("the Events are %q, want one HostSettingsChanged", events.list)
	}
}

func TestDumpOfAnUnsafeSpoolIsForAdministrators(t *testing.T) {
	for name, c := range map[string]struct {
		file     *spool.Collected
		snapshot bool
	}{
		"core":             {},
		"snapshot":         {snapshot: true},
		"core of a volume": {file: &spool.Collected{PodUID: podUID, Volume: "dumps", File: "core.1"}},
		"heap dump":        {&spool.Collected{PodUID: podUID, Volume: "dumps", Format: string(v1alpha1.FormatHPROF)}, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			m := newMeta()
			if m.Snapshot, m.Collected = c.snapshot, c.file; c.file != nil {
				m.Mode, m.Cgroup = "file", ""
			}
			must(t, f.withEntry(f.entryOf(t, m, spool.Outcome{Answered: true}), checkout().Save))
			f.replaceSpool(t)
			r, err := f.identified(t)
			must(t, err)
			if r.Namespace != storage.UnknownNamespace || r.Status.Truncated ||
				c.file != nil && string(r.Spec.Capture.Format) != c.file.Format {
				t.Errorf("the dump is %+v, want a whole one below _unknown/, with its format", r)
			}
			for _, report := range f.reports {
				if _, _, hidesExit := released(report); hidesExit || report.Container.Unidentified != identity.ReasonUnsafeSpool {
					t.Errorf("the crash has the reason %q, and stands for an exit: %t; want unsafe-spool, and no exit",
						report.Container.Unidentified, hidesExit)
				}
			}
		})
	}
}

func TestUnsafeSpoolCanWithholdADump(t *testing.T) {
	for name, change := range map[string]func(*fixture, *spool.Meta){
		"opt-out":    func(f *fixture, _ *spool.Meta) { f.identity.result.Annotations = disabled },
		"hard limit": func(_ *fixture, m *spool.Meta) { m.ForbidsCores = true },
	} {
		f := newFixture(t)
		m := newMeta()
		change(f, m)
		f.entryOf(t, m, spool.Outcome{Answered: true})
		f.replaceSpool(t)
		if cores := f.published(t); len(cores) != 0 || f.ready(t) != 0 {
			t.Errorf("%s: %d cores are uploaded and %d remain, want none", name, len(cores), f.ready(t))
		}
	}
}
