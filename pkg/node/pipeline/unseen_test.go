// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"testing"
	"time"

	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

func TestCrashOfAnUnseenPodIsRemovedIfItsNamespaceHasOptedOut(t *testing.T) {
	for name, c := range map[string]struct {
		labels map[string]string
		// partial is the identity that an earlier attempt has saved.
		partial identity.Container
		outcome spool.Outcome
		removed bool
	}{
		"opted out":      {labels: disabled, removed: true},
		"without a core": {labels: disabled, outcome: spool.Outcome{Suppressed: spool.ReasonConcurrency}, removed: true},
		"not opted out":  {},
		"partly known":   {labels: disabled, partial: identity.Container{Namespace: "bank", Pod: "job", PodUID: podUID, Verified: true}},
	} {
		f := newFixture(t, func(o *testOptions) {
			o.unseenPod = func(_ context.Context, logDir string, _ time.Time, excluded func(identity.Container) bool) (identity.Container, bool) {
				pod := identity.Container{Namespace: "bank", Pod: "job", NamespaceLabels: c.labels}
				return pod, logDir == "bank_job_"+podUID && excluded(pod)
			}
		})
		f.identity.err = identity.ErrUnavailable
		m := newMeta()
		m.LogDir = "bank_job_" + podUID
		must(t, f.withEntry(f.entryOf(t, m, c.outcome), c.partial.SavePartial))
		if cores := f.published(t); len(cores) > 0 || f.store.last != nil || (f.ready(t) == 0) != c.removed {
			t.Errorf("%s: %d cores and the record %v are published, and %d entries wait; want nothing published, and a removal: %t",
				name, len(cores), f.store.last, f.ready(t), c.removed)
		}
		for _, r := range f.reports {
			if r.Suppressed() != spool.ReasonOptedOut || r.Container.Unidentified != "" {
				t.Errorf("%s: the crash is reported with %+v and %+v, want an opt-out that is not unidentified", name, r.Outcome, r.Container)
			}
		}
	}
}
