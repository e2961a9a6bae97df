// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashversion"
)

func TestAssess(t *testing.T) {
	versions := func(v1, v2 bool) []crashversion.Version {
		return []crashversion.Version{{Revision: "v1", Created: noon.Add(-40 * day), Running: v1}, {Revision: "v2", Created: noon.Add(-time.Minute), Running: v2}}
	}
	rollback := []crashversion.Version{{Revision: "v0", Created: noon.Add(-50 * day), Running: true}, versions(false, false)[0]}
	uncertain := versions(true, true)
	uncertain[0].Uncertain = true
	for _, c := range []struct {
		name, function string
		first, last    time.Duration // ages of the crashes in v1
		known          []crashversion.Version
		want, present  string
	}{
		{"loop", "parse", time.Hour, 5 * time.Minute, nil, "recent: new, only in v1", ""},
		{"loop that has stopped", "parse", time.Hour, 20 * time.Minute, nil, "quiet: new, only in v1", ""},
		{"function without a name", "", time.Hour, 5 * time.Minute, nil, "recent: new", ""},
		{"single version", "parse", time.Hour, 5 * time.Minute, versions(true, false)[:1], "active: new", "Version v1 has pods now."},
		{"during a rollout", "parse", time.Hour, 5 * time.Minute, versions(true, true), "active: new, only in v1", "Version v1 and version v2 have pods now."},
		{"unknown pods", "parse", time.Hour, 5 * time.Minute, uncertain, "recent: new, only in v1", ""},
		{"replaced", "parse", time.Hour, 2 * time.Minute, versions(false, true), "quiet: new, v1 has no pods", "Version v1 has no pods any more. Version v2 has pods now."},
		{"rolled back", "parse", time.Hour, 2 * time.Minute, rollback, "ended: v1 has no pods", "Version v1 has no pods any more. Version v0 has pods now."},
		{"scaled to zero", "parse", time.Hour, 2 * time.Minute, versions(false, false), "quiet: new, v1 has no pods", "Version v1 has no pods any more."},
		{"old bug after a rollout", "parse", 30 * day, time.Hour, versions(false, true), "quiet: for 30 days", "Version v1 has no pods any more. Version v2 has pods now."},
		{"long ago", "parse", 30 * day, 29 * day, nil, "ended: quiet for 29 days", ""},
	} {
		var s Set
		for _, age := range []time.Duration{c.first, c.last} {
			crash := crashOf("v1", noon.Add(-age), c.function)
			crash.Labels[versionLabel] = "v1"
			add(&s, crash)
		}
		g := &s.Groups()[0].CrashGroup
		UpdateClaims([]*v1alpha1.CrashGroup{g}, c.known, time.Time{}, noon)
		a := Assess(g, noon)
		if _, present := Describe(g, noon); a.Activity()+": "+a.Label != c.want || present != c.present {
			t.Errorf("%s: got \"%s: %s\" and %q, want %q and %q", c.name, a.Activity(), a.Label, present, c.want, c.present)
		}
	}
}
