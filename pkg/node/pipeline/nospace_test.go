// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"debug/elf"
	"slices"
	"testing"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
)

// lost is the outcome of a capture without any space.
var lost = spool.Outcome{Answered: true, Suppressed: spool.ReasonNoSpace}

// tracedWithoutSpace begins a crash for which the spool has no space, up to its second decision.
func (f *fixture) tracedWithoutSpace(t *testing.T) (*spool.Writer, *ipc.Request, capture.Decision) {
	t.Helper()
	w, crash := f.begin(t)
	f.Decide(t.Context(), crash)
	f.open(t, crash)
	must(t, w.WriteFile(spool.NoSpaceFile, nil))
	return w, crash, f.tracedWith(t, w, crash, segfault())
}

// segfault returns stack traces from which a record gets its group.
func segfault() *stacktrace.Report {
	r := report("load_name")
	r.Crash = corefile.CrashInfo{Class: elf.ELFCLASS64, Signal: 11}
	return r
}

func TestLoopWithoutSpaceSharesRecordsAndStoresNoPrograms(t *testing.T) {
	const crashes = 12
	f := newFixture(t)
	f.identity.result.NamespaceLabels = map[string]string{admission.KeyStoreModules: admission.Enabled}
	for range crashes {
		w, crash, _ := f.tracedWithoutSpace(t)
		f.end(t, w, crash, lost)
		f.scanOnce(t)
	}
	must(t, f.recorder.Finish(t.Context()))
	states := f.store.cores["_crashes/shop/u/"]
	if len(states) == 0 || len(states) > crashes/2 || slices.Contains(states, v1alpha1.CorePending) {
		t.Errorf("the store has the records %v, want a few shared ones, and none that is pending", f.store.cores)
	}
	if s := f.store.last.Status.Summary; s == nil || s.Group == nil || len(s.Frames) == 0 {
		t.Errorf("the last record has the summary %+v, want its stack and its group", s)
	}
	if len(f.stored) != 0 {
		t.Errorf("the programs %+v are stored, want none without a core", f.stored)
	}
}

// The capture has not waited for the second decision.
func TestRepeatWithoutSpaceIsNotLost(t *testing.T) {
	f := newFixture(t)
	for range 2 {
		w, crash := f.begin(t)
		f.Decide(t.Context(), crash)
		f.end(t, w, crash, outcomeOf(f.tracedWith(t, w, crash, segfault())))
	}
	w, crash, _ := f.tracedWithoutSpace(t)
	o, err := f.end(t, w, crash, lost).Outcome()
	if err != nil || o.Suppressed != spool.ReasonRepeated {
		t.Errorf("outcome = %+v, %v; want ReasonRepeated", o, err)
	}
}
