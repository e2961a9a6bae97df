// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/explain"
)

func TestBadgeIsShortAndRedOnlyWhileTheGroupIsActive(t *testing.T) {
	pods := func(running bool) *v1alpha1.WorkloadStatus {
		return &v1alpha1.WorkloadStatus{Versions: []v1alpha1.WorkloadVersion{{Revision: "a", DisplayName: "1", Running: running}}}
	}
	for name, c := range map[string]struct {
		workload *v1alpha1.WorkloadStatus
		quiet    time.Duration
		want     string
	}{
		"active":       {pods(true), 0, `"badge active">new</span> <small>first seen 2 hours ago in version 1<`},
		"quiet":        {pods(true), time.Hour, `"badge">new</span> <small>`},
		"no pods":      {pods(false), 0, `"badge">new</span> version 1 has no pods<`},
		"unknown pods": {nil, 0, `"badge">new</span> <small>first seen 2 hours ago, only in version 1<`},
	} {
		groups := newCluster(bugs[0]).groups
		s := &groups[0].Status
		s.NewIn = ""
		s.Versions = []v1alpha1.CrashVersion{{Revision: "a", DisplayName: "1"}}
		s.Workload = c.workload
		s.LastTime.Time = now.Add(-c.quiet)
		if _, table, _ := strings.Cut(string(groupsPage(groups, Snapshots{}, "")), "<tbody"); !strings.Contains(table, c.want) {
			t.Errorf("%s: the row lacks %s:\n%s", name, c.want, table)
		}
	}
}

func TestPagesPutOneNounBeforeAVersion(t *testing.T) {
	for name, want := range map[string]string{"1": "version 1", "revision 3": "revision 3"} {
		groups := newCluster(bugs[0]).groups
		g := &groups[0]
		g.Status.NewIn = name
		g.Status.NewInDisplayName = name
		g.Status.Versions = []v1alpha1.CrashVersion{{Revision: "a", DisplayName: name}}
		g.Status.Workload = nil
		contains(t, string(groupsPage(groups, Snapshots{}, "")), "new</span> in "+want+"<", "only in "+want+"<")
		page := View{Now: now}.Group(explain.OfGroup(g, nil, now), g, nil, groups)
		contains(t, string(page), "New in "+want+". First seen 2 hours ago, only in "+want+".")
	}
}
