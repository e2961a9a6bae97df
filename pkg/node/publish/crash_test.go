// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package publish

import (
	"errors"
	"path/filepath"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/storage"
	"example.io/coredump/test/required"
)

var must = required.NoError

var app = identity.Container{
	Namespace: "shop", NamespaceUID: "ns-1", Pod: "web-0", PodUID: "p-1", Container: "app", NodeName: "n1", Verified: true,
	Labels: map[string]string{"pod-template-hash": "5f"},
}

func newMeta() *spool.Meta {
	return &spool.Meta{
		Mode: "pipe", BootID: "b", HostPID: 9, StartTime: 7, CrashTime: time.Date(2026, 9, 21, 14, 26, 40, 0, time.UTC).UnixNano(),
		Signal: 11, UID: 1000, Comm: "server", Exe: "/app/server",
	}
}

// Entries have no outcome while the core is being captured, and those of corepipe alone have
// neither an identity nor a copy.
func TestLoadReadsTheFilesThatExist(t *testing.T) {
	s, err := spool.Open(filepath.Join(t.TempDir(), "spool"))
	must(t, err)
	defer s.Close()
	w, err := s.Create("1-1")
	must(t, err)
	defer w.Close()
	if _, err := Load(w.Entry); err == nil {
		t.Error("an entry without meta.json was loaded")
	}
	must(t, w.WriteMeta(newMeta()))
	c, err := Load(w.Entry)
	must(t, err)
	if c.Entry != "1-1" || c.Meta.Signal != 11 || c.Outcome != nil || c.Trace != nil || c.Copy != nil || c.Suppressed() != "" {
		t.Errorf("Load = %+v, want entry 1-1 with signal 11, and no outcome, trace, copy or suppression", c)
	}
	must(t, errors.Join(w.WriteFile(spool.CopyFile, podcopy.ResultOf("/data/core", nil).Encode()),
		w.WriteFile(spool.OutcomeFile, []byte(`{"size":0,"suppressed":"rate-limit"}`))))
	if c, err = Load(w.Entry); err != nil || c.Copy.Path != "/data/core" || c.Suppressed() != spool.ReasonRateLimit {
		t.Errorf("Load = %+v, %v; want the copy /data/core and ReasonRateLimit", c, err)
	}
	must(t, w.WriteFile(spool.OutcomeFile, []byte("{")))
	if _, err := Load(w.Entry); !errors.Is(err, spool.ErrRecord) {
		t.Errorf("damaged outcome: %v", err)
	}
}

// The ID is part of the keys of stored dumps, so it must never change.
func TestReleasedIDsStayTheSame(t *testing.T) {
	if got := (&Crash{Meta: newMeta()}).ID(); got != "20260921t142640z-03637b845b" {
		t.Errorf("ID = %s, want 20260921t142640z-03637b845b as in the releases", got)
	}
}

func TestSnapshotAndCrashInTheSameSecondHaveDifferentIDs(t *testing.T) {
	m := newMeta()
	m.Snapshot = true
	crash := (&Crash{Meta: newMeta()}).ID()
	if got := (&Crash{Meta: m}).ID(); got != crash {
		t.Errorf("a snapshot of release 21d51f4 has the ID %s, want %s as before", got, crash)
	}
	m.Original = true
	if got := (&Crash{Meta: m}).ID(); got == crash {
		t.Errorf("the snapshot and the crash both have the ID %s", got)
	}
}

func TestRecordOfTheDumpContainsTheReasonOfTruncation(t *testing.T) {
	for _, r := range []spool.Reason{
		spool.ReasonKilled, spool.ReasonTooLarge, spool.ReasonDeadline, spool.ReasonStalled, spool.ReasonNoSpace,
		spool.ReasonAbandoned, spool.ReasonReadError, "new",
	} {
		d := (&Crash{Meta: newMeta(), Outcome: &spool.Outcome{Truncated: r, PromisedSize: 5}, Container: app}).CoreDump()
		if !d.Status.Truncated || d.Status.TruncatedReason == "" || d.Status.PromisedSize != 5 ||
			d.Spec.Process.SignalName != "SIGSEGV" || *d.Spec.Process.UID != 1000 || d.Namespace != "shop" {
			t.Errorf("%s: CoreDump = %+v, want a truncated dump with a reason, 5 promised bytes, SIGSEGV, UID 1000 and namespace shop",
				r, d)
		}
	}
}

func TestCrashRecordSaysWhatIsKnownAboutTheCore(t *testing.T) {
	trace := &stacktrace.Report{Crash: corefile.CrashInfo{Class: 2, PromisedSize: 5 << 30, Signal: 11, Threads: 1}}
	for name, tc := range map[string]struct {
		outcome *spool.Outcome
		trace   *stacktrace.Report
		want    v1alpha1.CoreStatus
	}{
		"being captured": {nil, trace, v1alpha1.CoreStatus{State: v1alpha1.CorePending, Size: 5 << 30}},
		"without trace":  {nil, nil, v1alpha1.CoreStatus{State: v1alpha1.CorePending}},
		"captured":       {&spool.Outcome{Size: 1, PromisedSize: 3}, trace, v1alpha1.CoreStatus{State: v1alpha1.CorePending, Size: 3}},
		"suppressed": {&spool.Outcome{Suppressed: spool.ReasonRateLimit}, trace, v1alpha1.CoreStatus{
			State: v1alpha1.CoreMissing, Reason: "rate-limit", Message: spool.ReasonRateLimit.Text(), Size: 5 << 30,
		}},
	} {
		t.Run(name, func(t *testing.T) {
			c := &Crash{Meta: newMeta(), Outcome: tc.outcome, Trace: tc.trace, Container: app}
			p := c.PodCrash()
			if p.Status.Core != tc.want || (p.Status.Summary == nil) != (tc.trace == nil) || p.Labels["pod-template-hash"] != "5f" ||
				p.Spec.Process.SignalName != "SIGSEGV" || p.Spec.PodUID != "p-1" {
				t.Errorf("PodCrash = %+v, want core %+v, a summary only with a trace, hash 5f, SIGSEGV and pod UID p-1",
					p, tc.want)
			}
			if _, err := storage.EncodeCrash(c.Key(), p); err != nil {
				t.Error(err)
			}
		})
	}
}

// A tenant must not see crashes of processes that another user can control, or of an earlier owner
// of the namespace.
func TestOnlyCrashesOfIdentifiedPodsAreForTheirNamespace(t *testing.T) {
	deleted := app
	deleted.NamespaceUID = ""
	for name, tc := range map[string]struct {
		container identity.Container
		dir       string
	}{
		"identified":        {app, "_crashes/shop/ns-1/"},
		"unidentified":      {Unidentified(identity.Node{NodeName: "n1"}, identity.ReasonExited), "_unknown/_crashes/n1/"},
		"deleted namespace": {deleted, "_unknown/_crashes/n1/"},
	} {
		c := &Crash{Meta: newMeta(), Container: tc.container}
		if got := c.Key().Dir(); got != tc.dir {
			t.Errorf("%s: Key().Dir() = %s, want %s", name, got, tc.dir)
		}
		if _, err := storage.EncodeCrash(c.Key(), c.PodCrash()); err != nil {
			t.Errorf("%s: EncodeCrash: %v", name, err)
		}
	}
}
