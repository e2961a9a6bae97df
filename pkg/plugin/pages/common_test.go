// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

func titlesOf(findings []finding) (all []string) {
	for _, f := range findings {
		all = append(all, f.title)
	}
	return all
}

func TestCommonRequiresSeveralPods(t *testing.T) {
	c := newCluster(bugs[0])
	g, crashes := c.find(t, "shop::Cart::total")
	g.Status.NewIn = ""
	if got := titlesOf(common(g, crashes, c.groups)); !slices.Equal(got, []string{"Fault address 0x18"}) {
		t.Errorf("got %q", got)
	}
	onePod := slices.DeleteFunc(slices.Clone(crashes), func(p v1alpha1.PodCrash) bool { return p.Spec.PodName != crashes[0].Spec.PodName })
	if got := titlesOf(common(g, onePod, c.groups)); len(onePod) < 3 || len(got) > 0 {
		t.Errorf("%d crashes of one pod: %q", len(onePod), got)
	}
	for i, p := range podsOf(crashes) {
		if i < 2 {
			p.Status.Summary = &v1alpha1.CrashSummary{Address: "0x7f0000001000"}
		}
	}
	if got := titlesOf(common(g, crashes, c.groups)); len(got) > 0 {
		t.Errorf("got %q, although a third of the pods differ", got)
	}
}

func TestCommonNodeMustBeUnusual(t *testing.T) {
	c := shop()
	g, crashes := c.find(t, "scale_avx512")
	if got := titlesOf(common(g, crashes, c.groups)); !slices.Equal(got, []string{"Node worker-17"}) {
		t.Errorf("got %q", got)
	}
	for i := range c.groups { // such as in a cluster with few nodes
		c.groups[i].Status.Nodes = append(c.groups[i].Status.Nodes, v1alpha1.CrashNode{Name: "worker-17"})
	}
	if got := titlesOf(common(g, crashes, c.groups)); len(got) > 0 {
		t.Errorf("got %q, although all other functions crash there, too", got)
	}
	if got := titlesOf(common(g, crashes, nil)); len(got) > 0 {
		t.Errorf("got %q without other crashes", got)
	}
}

func TestCommonStart(t *testing.T) {
	c := newCluster(bugs[2])
	g, crashes := c.find(t, "index::Segment::merge")
	for i := range crashes {
		crashes[i].Spec.PodStartTime = &metav1.Time{Time: crashes[i].Spec.Process.Time.Add(-40 * time.Second)}
	}
	found := common(g, crashes, nil)
	if len(found) != 1 || found[0] != (finding{"Soon after the start", "All 6 pods, within 40 seconds."}) {
		t.Errorf("got %q", found)
	}
}

// TestNodeIsNotAccusedByItsOnlyWorkloads: all pods of a workload can run on one node.
func TestNodeIsNotAccusedByItsOnlyWorkloads(t *testing.T) {
	c := shop()
	for i := range c.groups {
		g := &c.groups[i]
		if len(g.Status.Nodes) > 1 {
			g.Spec.Workload = "deployment/other"
		}
		if g.Spec.Workload == "deployment/transcoder" {
			g.Status.Nodes[0].Name = "worker-09"
		}
	}
	if page := string(groupsPage(c.groups, Snapshots{}, "")); strings.Contains(page, titles[onOneNode]) {
		t.Error("a node is suspicious, although the workloads never crashed on another one")
	}
}

// TestNodeOfAlertIsSuspicious checks a node for which the alert CoredumpSuspiciousNode fires: four
// workloads have crashed only there.
func TestNodeOfAlertIsSuspicious(t *testing.T) {
	groups := make([]v1alpha1.CrashGroup, 5)
	for i := range groups {
		g := &groups[i]
		g.Name = fmt.Sprint("w", i)
		g.Spec.Workload = fmt.Sprint("deployment/w", i)
		g.Status.FirstTime = metav1.NewTime(ago(20))
		g.Status.LastTime = metav1.NewTime(ago(0.1))
		g.Status.Nodes = []v1alpha1.CrashNode{{Name: "worker-1"}}
	}
	groups[4].Status.Nodes = []v1alpha1.CrashNode{{Name: "worker-2"}, {Name: "worker-3"}}
	contains(t, string(groupsPage(groups, Snapshots{}, "")), titles[onOneNode], "worker-1", "4 functions")
	if page := string(groupsPage(groups[1:], Snapshots{}, "")); strings.Contains(page, titles[onOneNode]) {
		t.Error("a node is suspicious after three different crashes")
	}
}

// A young group is new without proof, but the page says if crashes were hardly observed before it.
func TestNewGroupSaysWhatIsUnknown(t *testing.T) {
	g := newCluster(bugs[0]).groups[0]
	g.Status.NewIn = ""
	for observed, want := range map[time.Time]bool{g.Status.FirstTime.Time: true, ago(9): false} {
		g.Status.ObservedTime = &metav1.Time{Time: observed}
		page := string(view.groupPage(&g, nil, nil))
		contains(t, page, ">new<", "First seen 2 hours ago, only in version 1.14.2.")
		if got := strings.Contains(page, "Earlier crashes may be unknown."); got != want {
			t.Errorf("observed since %s: the page has the warning: %t, want %t", observed, got, want)
		}
	}
}

func TestProvenNewGroupIsFirst(t *testing.T) {
	c := newCluster(bugs[0], bugs[1])
	frequent, _ := c.find(t, "shop::Cart::total")
	frequent.Status.NewIn = ""
	frequent.Status.LastTime.Time = now.Add(-time.Hour) // not active
	contains(t, string(groupsPage(c.groups, Snapshots{}, "")), ">New<", "new</span> in version 7.1", "only in version 1.14.2")
}

func TestFullNodeIsNotSuspicious(t *testing.T) {
	groups := make([]v1alpha1.CrashGroup, 5)
	for i := range groups {
		g := &groups[i]
		g.Spec.Workload = fmt.Sprint("deployment/w", i)
		g.Status = v1alpha1.CrashGroupStatus{
			Reason: "out of memory", Frames: []v1alpha1.CrashFrame{{Function: "<out of memory>"}}, Nodes: []v1alpha1.CrashNode{{Name: "worker-1"}},
			FirstTime: metav1.NewTime(ago(20)), LastTime: metav1.NewTime(ago(0.1)),
		}
	}
	groups[4].Status.Nodes = []v1alpha1.CrashNode{{Name: "worker-2"}, {Name: "worker-3"}}
	if page := string(groupsPage(groups, Snapshots{}, "")); strings.Contains(page, titles[onOneNode]) || !strings.Contains(page, ">out of memory<") {
		t.Errorf("the page must list the OOM kills without a suspicious node:\n%s", page)
	}
}
