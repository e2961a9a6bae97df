// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"context"
	"net/http"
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

// withPresent is a cluster with an overview.
type withPresent struct {
	*cluster
	present Present
}

func (c withPresent) At(time.Time) Cluster { return c }

func (c withPresent) Present(context.Context, []v1alpha1.CrashGroup) Present { return c.present }

func TestBadgeHasTheSameColorOnBothPages(t *testing.T) {
	c := newCluster(bugs[0])
	g := &c.groups[0]
	g.Status.LastTime.Time = now
	g.Status.Versions = []v1alpha1.CrashVersion{{Revision: "a"}}
	running := &v1alpha1.WorkloadStatus{Versions: []v1alpha1.WorkloadVersion{{Revision: "a", DisplayName: "1", Running: true}}}
	failure := PresentLine{Text: g.Spec.Workload, Namespace: g.Namespace, Workload: g.Spec.Workload, Group: g.Name}
	for name, test := range map[string]struct {
		workload *v1alpha1.WorkloadStatus
		present  Present
		red      bool
	}{
		"running version":             {running, Present{}, true},
		"recovered":                   {running, Present{Recovered: func(*v1alpha1.CrashGroup) bool { return true }}, false},
		"unknown versions":            {nil, Present{}, false},
		"unknown versions, fails now": {nil, Present{Lines: []PresentLine{{Text: "1 workload fails now."}, failure}}, true},
	} {
		g.Status.Workload = test.workload
		s := newServer(withPresent{c, test.present})
		for _, path := range []string{"", GroupPath(g.Namespace, g.Name)} {
			page := get(s, http.MethodGet, s.URL(path), nil).Body.String()
			contains(t, page, `class="badge`)
			if red := strings.Contains(page, `class="badge active"`); red != test.red {
				t.Errorf("%s: the badge on the page /%s is red: %t, want %t", name, path, red, test.red)
			}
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
