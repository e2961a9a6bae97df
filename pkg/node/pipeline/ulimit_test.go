// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/test/required"
)

var enabled = map[string]string{admission.KeyCapture: admission.Enabled}

// beginForbidden begins the crash of a process with a hard limit of 0.
func (f *fixture) beginForbidden(t *testing.T) (*spool.Writer, *ipc.Request) {
	t.Helper()
	f.pid++
	m := newMeta()
	m.HostPID = f.pid
	m.ForbidsCores = true
	w, err := f.spool.Create(spool.NewName(m))
	must(t, err)
	must(t, w.WriteMeta(m))
	return w, &ipc.Request{Entry: w.Name(), Meta: *m}
}

// checkWithheld checks that the last crash has a record with the reason and the advice, that no
// core is left, and that no hourly limit is used.
func (f *fixture) checkWithheld(t *testing.T) {
	t.Helper()
	if cores := f.published(t); len(cores) != 0 || f.ready(t) != 0 {
		t.Fatalf("%d cores are uploaded and %d remain, want none", len(cores), f.ready(t))
	}
	core := f.store.last.Status.Core
	if core.State != v1alpha1.CoreMissing || core.Reason != "ulimit" || !strings.Contains(core.Message, admission.KeyCapture+"=enabled") {
		t.Errorf("the record has the core %+v, want a missing one with the reason ulimit and the annotation", core)
	}
	pod := checkout().AdmissionPod()
	if counts := f.admitter.Counts(pod); counts.Kept+counts.Suppressed+counts.Unanswered != 0 {
		t.Errorf("the workload has the counts %+v, want none", counts)
	}
}

func TestForbiddenCoreIsDroppedAtOnceAndKeepsItsStack(t *testing.T) {
	f := newFixture(t)
	w, crash := f.beginForbidden(t)
	first := f.Decide(t.Context(), crash)
	second := f.tracedWith(t, w, crash, segfault())
	for _, d := range []capture.Decision{first, second} {
		if d.Action != capture.Drop || d.Reason != spool.ReasonUlimit || d.Direct {
			t.Errorf("the decision is %+v, want Drop for ulimit, without a direct upload", d)
		}
	}
	f.end(t, w, crash, spool.Outcome{Answered: true, Suppressed: first.Reason})
	f.checkWithheld(t)
	if s := f.store.last.Status; s.Summary == nil || len(s.Summary.Frames) == 0 {
		t.Errorf("the record has the status %+v, want a stack", s)
	}
}

func TestForbiddenCoreIsRemovedAfterALateDecision(t *testing.T) {
	for name, o := range map[string]spool.Outcome{"node handler down": {}, "pod unknown": {Provisional: true}} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			w, _ := f.beginForbidden(t)
			finish(t, w, o)
			f.checkWithheld(t)

			f = newFixture(t)
			f.identity.result.Annotations = enabled
			w, _ = f.beginForbidden(t)
			finish(t, w, o)
			if n := len(f.published(t)); n != 1 {
				t.Errorf("with the annotation, %d cores are uploaded, want 1", n)
			}
		})
	}
}

func TestForbiddenCoreOfAnOptedOutPodHasNoRecord(t *testing.T) {
	f := newFixture(t)
	f.identity.result.NamespaceLabels = disabled
	w, _ := f.beginForbidden(t)
	finish(t, w, spool.Outcome{})
	if n := len(f.published(t)); n != 0 || f.store.last != nil {
		t.Errorf("%d cores are uploaded with the record %+v, want neither", n, f.store.last)
	}
}

func TestForbiddenCoreIsNotStoredAsUnidentified(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.identity.err = identity.ErrUnavailable
		w, _ := f.beginForbidden(t)
		finish(t, w, spool.Outcome{})
		early := len(f.published(t))
		time.Sleep(2 * identity.IdentifyTimeout)
		if late := len(f.published(t)); early+late != 0 || f.ready(t) != 0 {
			t.Errorf("%d cores are uploaded and %d remain, want none", early+late, f.ready(t))
		}
	})
}

func TestForbiddenCoreGetsNoDirectUpload(t *testing.T) {
	n := newDirectNode(t)
	n.identity.errs = []error{identity.ErrUnavailable}
	w, crash := n.beginForbidden(t)
	if d := n.Decide(n.ctx, crash); !d.Provisional || !d.Direct {
		t.Fatalf("Decide = %+v, want a provisional decision that accepts a direct upload", d)
	}
	c := &heldCrash{w: w, request: crash, second: n.tracedWith(t, w, crash, segfault())}
	c.outcome = spool.Outcome{Provisional: true, Truncated: spool.ReasonNoSpace}
	if o := n.finish(t, c, n.offer(t, c), wholeCore); o.Stored {
		t.Errorf("the outcome is %+v, want no stored core", o)
	}
	n.checkWithheld(t)
}

func TestForbiddenCoreIsNotCopiedIntoThePod(t *testing.T) {
	required.Root(t, "using the credentials of a process needs root")
	f := newFixture(t)
	f.identity.errs = []error{identity.ErrUnavailable}
	f.identity.result.Annotations = map[string]string{podcopy.Annotation: "/core"}
	w, crash := f.beginForbidden(t)
	must(t, w.WriteFile(spool.ContextDir+"/proc/status", []byte("Groups:\t0 \n")))
	root := onDisk(t)
	dir, err := os.OpenFile(root, unix.O_PATH|unix.O_DIRECTORY, 0)
	must(t, err)
	defer dir.Close()
	crash.Root = dir
	f.Decide(t.Context(), crash)
	f.end(t, w, crash, spool.Outcome{Provisional: true})
	if _, err := os.Stat(filepath.Join(root, "core")); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the search for the copy returns %v, want that it does not exist", err)
	}
}

func TestLoweredSoftLimitCountsLikeAHardLimit(t *testing.T) {
	for _, answered := range []bool{true, false} {
		f := newFixture(t)
		w, crash := f.begin(t)
		crash.Meta.LowersCores = true
		must(t, w.WriteMeta(&crash.Meta))
		if answered {
			f.end(t, w, crash, outcomeOf(f.Decide(t.Context(), crash)))
		} else {
			finish(t, w, spool.Outcome{})
		}
		f.checkWithheld(t)
	}
}
