// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage"
)

const victim = "11111111-2222-3333-4444-555555555555"

// If a process exits before corepipe has read its cgroup, a process of another pod may reuse its
// PID. The memory of a privileged process may contain data that the user of the pod cannot read.
func TestP1_P3_P12_UnidentifiedDumpsAreForAdministrators(t *testing.T) {
	cgroup := func(text string) func(*spool.Meta) { return func(m *spool.Meta) { m.Cgroup = text } }
	id := "/" + strings.Repeat("ab", 32) + "\n"
	for name, c := range map[string]struct {
		change func(*spool.Meta)
		err    error
		saved  bool // the identity was saved during the crash
		asked  bool // the pod was looked up
		want   identity.Reason
	}{
		"unverified process":             {want: identity.ReasonExited, change: func(m *spool.Meta) { m.Verified = false }},
		"unknown cgroup":                 {want: identity.ReasonNoContainer, change: cgroup("")},
		"cgroup outside of pods":         {want: identity.ReasonNoContainer, change: cgroup("0::/../pod" + podUID + id)},
		"cgroup without container":       {want: identity.ReasonNoContainer, change: cgroup("0::/kubepods/pod" + podUID + "\n")},
		"cgroups of two pods":            {want: identity.ReasonNoContainer, change: cgroup("0::/kubepods/pod" + podUID + id + "1:x:/kubepods/pod" + victim + id)},
		"host process":                   {want: identity.ReasonNoContainer, change: cgroup("0::/system.slice/kubelet.service\n")},
		"privileged process":             {want: identity.ReasonPrivileged, change: func(m *spool.Meta) { m.Dumpable = 2 }, asked: true},
		"privileged, identified earlier": {want: identity.ReasonPrivileged, change: func(m *spool.Meta) { m.Dumpable = 2 }, saved: true},
		"contradiction":                  {want: identity.ReasonContradiction, err: identity.ReasonContradiction, asked: true},
		"unavailable for an hour": {want: identity.ReasonUnavailable, err: identity.ErrUnavailable, asked: true, change: func(m *spool.Meta) {
			m.CrashTime -= int64(identity.IdentifyTimeout + time.Second)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			m := newMeta()
			if c.change != nil {
				c.change(m)
			}
			entry := f.entryOf(t, m, spool.Outcome{Answered: true})
			if c.saved {
				e, err := f.spool.Entry(entry)
				must(t, err)
				must(t, errors.Join(f.identity.result.Save(e), e.Close()))
			}
			f.identity.err = c.err
			r, err := f.identified(t)
			must(t, err)
			if r.Namespace != storage.UnknownNamespace || r.Spec.PodName != "n1" || r.Spec.ContainerName != storage.UnknownContainer ||
				r.Spec.Capture.Identity != v1alpha1.IdentityUnknown {
				t.Errorf("record = %+v, want an unknown namespace, container and identity, and the node n1 as pod", r)
			}
			if len(f.reports) != 1 || f.reports[0].Container.Unidentified != c.want || f.reports[0].Name() != "" {
				t.Errorf("reports %+v", f.reports)
			}
			if asked := f.identity.requests > 0; asked != c.asked {
				t.Errorf("looked up the pod: %v, want %v", asked, c.asked)
			}
		})
	}
}

func TestP2_NamesOfTheProcessDoNotChangeTheIdentity(t *testing.T) {
	f := newFixture(t)
	m := newMeta()
	m.Comm = "pod" + victim
	m.Exe = "/kubepods/pod" + victim + "/../../" + strings.Repeat("cd", 32)
	f.entryOf(t, m, spool.Outcome{Answered: true})
	r, err := f.identified(t)
	must(t, err)
	if r.Namespace != "shop" || r.Spec.PodUID != podUID || r.Spec.Capture.Identity != v1alpha1.IdentityVerified || f.identity.id.PodUID != podUID {
		t.Errorf("%+v after a request for %v", r, f.identity.id)
	}
}

func TestP5_UnidentifiedEntriesWithoutDumpsAreLimited(t *testing.T) {
	f := newFixture(t)
	f.identity.err = identity.ErrUnavailable
	const more = 5
	for range maxWithoutCore + more {
		f.entry(t, 0, spool.Outcome{Suppressed: spool.ReasonConcurrency, Answered: true})
	}
	f.scanOnce(t)
	if n := f.ready(t); n != maxWithoutCore || len(f.reports) != more || f.reports[0].Container.Verified {
		t.Errorf("%d entries wait, %d reports; want %d, %d", n, len(f.reports), maxWithoutCore, more)
	}
}
