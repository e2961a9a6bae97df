// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/corefile/corefiletest"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

func TestProvisionalCoresWaitForTheSettingsOfTheirNamespace(t *testing.T) {
	whole := corefiletest.Core(1<<16, 1)
	head := corefile.NewParser()
	defer head.Close()
	_, _ = head.Write(whole)
	for name, c := range map[string]struct {
		labels map[string]string
		want   [][]byte
	}{
		"unchanged":    {map[string]string{}, [][]byte{whole, whole}},
		"opted out":    {disabled, nil},
		"small size":   {map[string]string{admission.KeyMaxSize: "20Ki"}, [][]byte{whole[:20<<10], whole[:20<<10]}},
		"large size":   {map[string]string{admission.KeyMaxSize: "1Mi"}, [][]byte{whole, whole}},
		"invalid size": {map[string]string{admission.KeyMaxSize: "small"}, [][]byte{whole[:head.HeadEnd()], whole[:head.HeadEnd()]}},
		"one an hour":  {map[string]string{admission.KeyMaxPerHour: "1"}, [][]byte{whole}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newOutage(t)
			f.identity.result.NamespaceLabels = map[string]string{admission.KeyStoreModules: admission.Enabled}
			first := f.crash(t)
			f.crash(t)
			if n := len(f.published(t)) + len(f.reports) + len(f.stored) + len(f.store.cores); n != 0 {
				t.Fatalf("%d cores, Events, programs and records left the node during the outage, want none", n)
			}
			f.restart(t)
			f.identity.labels = c.labels
			if got := f.published(t); !reflect.DeepEqual(got, c.want) || f.ready(t) != len(c.want) {
				t.Fatalf("%d cores are uploaded from %d entries, want %d with the allowed bytes", len(got), f.ready(t), len(c.want))
			}
			if recorded := f.store.last != nil; recorded != (c.want != nil) {
				t.Errorf("recorded = %t, want a record unless the namespace has opted out", recorded)
			}
			if o, err := first.Outcome(); err == nil && (o.Truncated != "") != (len(c.want[0]) < len(whole)) {
				t.Errorf("outcome = %+v, want the mark truncated exactly if bytes are missing", o)
			}
		})
	}
}

func TestDecisionStaysProvisionalIfTheHandlerIsKilledBeforeItSavesTheIdentity(t *testing.T) {
	f := newOutage(t)
	must(t, os.Remove(filepath.Join(f.spool.Path(), "ready", f.crash(t).Name(), spool.IdentityFile)))
	f.identity.result = checkout()
	f.identity.result.NamespaceLabels = disabled
	f.restart(t)
	if n := len(f.published(t)); n != 0 || f.ready(t) != 0 {
		t.Errorf("%d cores are uploaded and %d remain, want none", n, f.ready(t))
	}
}

func TestMaxSizeAppliesToDumpsWithoutADecision(t *testing.T) {
	f := newFixture(t)
	f.identity.result.Annotations = map[string]string{admission.KeyMaxSize: "20Ki"}
	f.entry(t, 0, spool.Outcome{})
	if got := f.published(t); len(got) != 1 || !bytes.Equal(got[0], corefiletest.Core(1<<16, 1)[:20<<10]) {
		t.Errorf("%d cores are uploaded, want one with its first 20 KiB", len(got))
	}
}

func TestSettingsApplyToAPodThatOnlyExistedDuringAnOutage(t *testing.T) {
	for want, labels := range []map[string]string{disabled, {}} {
		synctest.Test(t, func(t *testing.T) {
			f := newOutage(t)
			f.identity.errs = []error{identity.ErrUnavailable} // the runtime knows the pod once
			f.identity.err = identity.ErrUnavailable
			w, crash := f.begin(t)
			f.Decide(t.Context(), crash)
			time.Sleep(2 * identity.IdentifyTimeout)
			f.end(t, w, crash, spool.Outcome{})
			f.restart(t)
			early := len(f.published(t))
			f.identity.labels = labels
			if got := len(f.published(t)); early != 0 || got != want {
				t.Errorf("with the labels %v, %d cores are uploaded in the outage and %d after it, want 0 and %d", labels, early, got, want)
			}
		})
	}
}

func TestDecisionIsProvisionalIfItsMarkCannotBeWritten(t *testing.T) {
	f := newOutage(t)
	w, crash := f.begin(t)
	obstacle := filepath.Join(f.spool.Path(), "incoming", crash.Entry, provisionalFile)
	must(t, os.MkdirAll(filepath.Join(obstacle, "not empty"), 0o700))
	d := f.Decide(t.Context(), crash)
	must(t, os.RemoveAll(obstacle))
	f.end(t, w, crash, spool.Outcome{Answered: !d.Provisional, Provisional: d.Provisional}) // as corepipe does
	f.identity.labels = disabled
	if n := len(f.published(t)); n != 0 || f.ready(t) != 0 {
		t.Errorf("%d cores of a namespace that has opted out are uploaded and %d remain, want none", n, f.ready(t))
	}
}
