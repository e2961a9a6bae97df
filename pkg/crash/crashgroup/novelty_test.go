// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashversion"
)

func TestNoveltyNeedsProof(t *testing.T) {
	type status = v1alpha1.CrashGroupStatus
	firstDay := func(s *status) { s.ObservedTime.Time = noon.Add(-3 * time.Hour) }
	for name, test := range map[string]struct {
		change func(*status)
		isNew  bool
		doubt  string
	}{
		"after a quiet month": {func(*status) {}, true, ""},
		"old":                 {func(s *status) { s.FirstTime.Time = noon.Add(-3 * day) }, false, ""},
		"first day":           {firstDay, false, "earlier crashes are known only for 3 hours"},
		"upgrade":             {func(s *status) { s.PastUncertain = true }, false, crashversion.DoubtUpgrade},
		"stripped":            {func(s *status) { s.Frames = nil }, false, crashversion.DoubtUnnamed},
		"stops gate on the first day": {func(s *status) {
			firstDay(s)
			s.Workload = &v1alpha1.WorkloadStatus{Introduced: true}
		}, true, ""},
	} {
		g := &newGroup("1", crashOf("new", noon, "parse")).CrashGroup
		g.Status.ObservedTime = &metav1.Time{Time: noon.Add(-30 * day)}
		test.change(&g.Status)
		all := []v1alpha1.CrashGroup{*g, newGroup("2", crashOf("old", noon.Add(-day), "render")).CrashGroup}
		if isNew, doubt := Novelty(g, all, noon); isNew != test.isNew || doubt != test.doubt {
			t.Errorf("%s: Novelty = %t, %q; want %t, %q", name, isNew, doubt, test.isNew, test.doubt)
		}
	}
}
