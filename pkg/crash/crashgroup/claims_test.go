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

// crashOf returns a crash of a revision of the Deployment.
func crashOf(revision string, at time.Time, function string) *v1alpha1.PodCrash {
	c := newCrash(at, 0, function)
	c.Labels["pod-template-hash"] = revision
	c.Spec.Owner.Name = "checkout-" + revision
	return c
}

// claims returns the claims about the first crash.
func claims(t *testing.T, rollouts []crashversion.Version, from, now time.Time, crashes ...*v1alpha1.PodCrash) (newIn, endedWith string) {
	t.Helper()
	var s Set
	add(&s, crashes...)
	var groups []*v1alpha1.CrashGroup
	var first *v1alpha1.CrashGroup
	for _, g := range s.Groups() {
		groups = append(groups, &g.CrashGroup)
		if g.Name == Name(crashes[0]) {
			first = &g.CrashGroup
		}
	}
	UpdateClaims(groups, rollouts, from, now)
	return first.Status.NewIn, first.Status.EndedWith
}

func TestFirstCrashOfHealthyWorkloadIsNewInItsVersion(t *testing.T) {
	rollouts := []crashversion.Version{
		{Revision: "old", Label: "1.14.1", Created: noon.AddDate(0, 0, -41)},
		{Revision: "new", Label: "1.14.2", Created: noon, Running: true},
	}
	crash := crashOf("new", noon.Add(time.Second), "parse")
	now := noon.Add(time.Minute)
	if newIn, endedWith := claims(t, rollouts, noon.AddDate(-1, 0, 0), now, crash); newIn != "1.14.2" || endedWith != "" {
		t.Errorf("new in %q, ended with %q", newIn, endedWith)
	}
	if newIn, _ := claims(t, rollouts, noon.Add(-time.Minute), now, crash); newIn != "" {
		t.Errorf("new in %q, although crashes have been recorded for a minute only", newIn)
	}
	if newIn, _ := claims(t, nil, noon.AddDate(-1, 0, 0), now, crash); newIn != "" {
		t.Errorf("new in %q, although no other version is known", newIn)
	}
}

func TestRollbackEndsBugOfNewVersion(t *testing.T) {
	rollouts := []crashversion.Version{
		{Revision: "old", Image: "registry.example.com/checkout:1.14.1", Created: noon.Add(-time.Hour), Running: true},
		{Revision: "new", Image: "registry.example.com/checkout:1.14.2", Created: noon},
	}
	crash := crashOf("new", noon.Add(time.Minute), "parse")
	now := noon.AddDate(0, 0, 1)
	if newIn, endedWith := claims(t, rollouts, noon.AddDate(-1, 0, 0), now, crash); newIn != "1.14.2" || endedWith != "1.14.1" {
		t.Errorf("new in %q, ended with %q", newIn, endedWith)
	}
}

func TestCrashLoopStaysNewInItsVersion(t *testing.T) {
	rollouts := []crashversion.Version{
		{Revision: "old", Label: "1.14.1", Created: noon.Add(-time.Hour)},
		{Revision: "new", Label: "1.14.2", Created: noon, Running: true},
	}
	var loop []*v1alpha1.PodCrash
	for wait := 25 * time.Second; wait < 3*time.Hour; wait += 5 * time.Minute {
		loop = append(loop, crashOf("new", noon.Add(wait), "parse"))
		if newIn, _ := claims(t, rollouts, noon.Add(-time.Hour), noon.Add(wait+time.Minute), loop...); newIn != "1.14.2" {
			t.Fatalf("after %v: got new in %q, want 1.14.2", wait, newIn)
		}
	}
}

// Nodes of release 21d51f4 found fewer names.
func TestBugIsNotNewIfAGroupWithoutNamesCanHaveIt(t *testing.T) {
	rollouts := []crashversion.Version{{Revision: "old", Created: noon.AddDate(0, 0, -41)}, {Revision: "new", Created: noon, Running: true}}
	named := newGroup("1", crashOf("new", noon.Add(time.Second), "parse"))
	named.Status.Rule = 2
	for revision, want := range map[string]string{"old": "", "new": "1.14.2"} {
		unnamed := newGroup("2", crashOf(revision, noon.Add(time.Second), ""))
		unnamed.Status.Rule = 1
		UpdateClaims([]*v1alpha1.CrashGroup{&named.CrashGroup, &unnamed.CrashGroup}, rollouts, noon.AddDate(-1, 0, 0), noon.Add(time.Minute))
		if got := named.Status.NewIn; got != want {
			t.Errorf("with a crash without names in %s: got new in %q, want %q", revision, got, want)
		}
	}
}

func TestBugHasNotEndedWhileItsVersionRuns(t *testing.T) {
	rollouts := []crashversion.Version{
		{Revision: "old", Label: "1.14.1", Created: noon.AddDate(0, 0, -41)},
		{Revision: "new", Label: "1.14.2", Created: noon},
	}
	var crashes []*v1alpha1.PodCrash
	for i := range 40 {
		crashes = append(crashes, crashOf("old", noon.AddDate(0, 0, -i).Add(-time.Hour), "parse"))
	}
	for running, want := range map[bool]string{false: "1.14.2", true: ""} {
		rollouts[0].Running = running
		if _, endedWith := claims(t, rollouts, time.Time{}, noon.AddDate(0, 0, 20), crashes...); endedWith != want {
			t.Errorf("running %t: ended with %q, want %q", running, endedWith, want)
		}
	}
	rollouts[0].Running = false
	if _, endedWith := claims(t, rollouts, time.Time{}, noon.AddDate(0, 0, 20), crashes[20:]...); endedWith != "" {
		t.Errorf("ended with %q, although the last crash was long before", endedWith)
	}
}

func TestClaimsNeedProof(t *testing.T) {
	other := []*v1alpha1.PodCrash{ // show that both versions have run
		crashOf("old", noon.AddDate(0, 0, -40), "other"), crashOf("old", noon.AddDate(0, 0, -1), "other"), crashOf("new", noon.AddDate(0, 0, 20), "other"),
	}
	daily := func(revision, function string) (crashes []*v1alpha1.PodCrash) {
		for i := range 20 {
			crashes = append(crashes, crashOf(revision, noon.AddDate(0, 0, i), function))
		}
		return crashes
	}
	late := daily("new", "parse")[15:]
	late[0].Spec.PodStartTime = &metav1.Time{Time: noon}
	for _, c := range []struct {
		name    string
		crashes []*v1alpha1.PodCrash
		newIn   string
	}{
		{"new", append(daily("new", "parse"), other...), "new"},
		{"one version", daily("old", "parse"), ""},
		{"also in the old version", append(daily("new", "parse"), append(other, crashOf("old", noon.AddDate(0, 0, -39), "parse"))...), ""},
		{"function without a name", append(daily("new", ""), other...), ""},
		{"long after the start of the version", append(late, other...), ""},
		{"one crash", append(daily("new", "parse")[:1], other...), ""},
	} {
		newIn, endedWith := claims(t, nil, time.Time{}, noon.AddDate(0, 0, 21), c.crashes...)
		if newIn != c.newIn || endedWith != "" {
			t.Errorf("%s: new in %q, ended with %q; want %q", c.name, newIn, endedWith, c.newIn)
		}
	}
}

func TestImagesOfSidecarsAreNotVersions(t *testing.T) {
	job := func(at time.Time, image, function string) *v1alpha1.PodCrash {
		c := newCrash(at, 0, function)
		c.Spec.Owner = &v1alpha1.OwnerReference{Kind: "Job", Name: "report-29712345"}
		c.Spec.Image = image
		c.Labels = nil
		return c
	}
	sidecar := job(noon, "proxy:v7", "forward")
	app := []*v1alpha1.PodCrash{job(noon.AddDate(0, 0, -40), "report:1.0", "parse"), job(noon.Add(-time.Hour), "report:1.0", "parse")}
	if newIn, _ := claims(t, nil, time.Time{}, noon.Add(time.Hour), append([]*v1alpha1.PodCrash{sidecar}, app...)...); newIn != "" {
		t.Errorf("the first crash of a sidecar is new in %q", newIn)
	}
	other := job(noon, "report:1.1", "render")
	if newIn, _ := claims(t, nil, time.Time{}, noon.Add(time.Hour), append([]*v1alpha1.PodCrash{other}, app...)...); newIn != "1.1" {
		t.Errorf("new in %q, want 1.1", newIn)
	}
}
