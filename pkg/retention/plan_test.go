// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
)

// before2020 is the age of a crash with an impossible time.
const before2020 = 20 * 365 * day

// dump returns a complete dump. name has the form <namespace>/<pod>/<container>/<n>.
func dump(name string, age time.Duration, bytes int64, from *Origin) *Dump {
	parts := strings.Split(name, "/")
	d := &Dump{
		Namespace: parts[0], Dir: strings.TrimSuffix(name, parts[3]), ID: fmt.Sprintf("20261101t000000z-%010s", parts[3]),
		Crashed: now.Add(-age), Stored: now.Add(-age), Bytes: bytes, Origin: from, objects: objects{record: true, firstBody: true},
	}
	return d
}

// moduleKey returns the key of a module.
func moduleKey(namespace, uid string, buildID int) Key {
	_, info := storage.Module{Namespace: namespace, NamespaceUID: uid, BuildID: fmt.Sprintf("%040x", buildID)}.Keys()
	k, _, _ := parseKey(info)
	return k
}

// moduleDump returns a complete module.
func moduleDump(namespace, uid string, buildID int, age time.Duration, bytes int64) *Dump {
	d := dump(namespace+"/p/c/0", age, bytes, nil)
	d.Key = moduleKey(namespace, uid, buildID)
	d.Crashed = time.Time{}
	return d
}

// short returns the rule and the name of each action.
func short(p *Plan) (all []string) {
	for _, a := range p.Actions {
		k := a.Key()
		all = append(all, fmt.Sprintf("%s %s%s", a.Rule, k.Dir, strings.TrimLeft(k.ID[strings.Index(k.ID, "-")+1:], "0")))
	}
	return all
}

// storedAt changes when the dump was stored.
func storedAt(d *Dump, t time.Time) *Dump {
	d.Stored = t
	return d
}

// only removes all objects of the dump but those with the indexes.
func only(d *Dump, existing ...int) *Dump {
	d.objects = objects{}
	for _, i := range existing {
		d.objects[i] = true
	}
	return d
}

// planTest is a plan with its expected actions.
type planTest struct {
	name    string
	policy  Policy
	dumps   []*Dump
	uploads []storage.Upload
	want    []string
}

func (tc planTest) run(t *testing.T, c *Cluster) {
	t.Run(tc.name, func(t *testing.T) {
		if got := short(tc.policy.Plan(&Inventory{Dumps: tc.dumps, Uploads: tc.uploads}, c, now)); !slices.Equal(got, tc.want) {
			t.Errorf("got  %q\nwant %q", got, tc.want)
		}
	})
}

func TestPlan(t *testing.T) {
	const context = 1
	onlyBody := only(dump("a/p/c/1", 2*day, 5, nil), firstBody)
	onlyRecord := only(dump("a/p/c/2", 2*day, 5, nil), record)
	for _, tc := range []planTest{
		{name: "max-age counts from the crash and removes only older dumps",
			policy: Policy{Limits: Limits{MaxAge: 30 * day}},
			dumps:  []*Dump{dump("a/p/c/1", 30*day, 1, nil), dump("a/p/c/2", 30*day+1, 1, nil)},
			want:   []string{"max-age a/p/c/2"}},
		{name: "a dump from the future is not old",
			policy: Policy{Limits: Limits{MaxAge: day}},
			dumps:  []*Dump{dump("a/p/c/1", -1000*day, 1, nil)}},
		{name: "the age counts from the upload if the crash is in the future",
			policy: Policy{Limits: Limits{MaxAge: day}},
			dumps:  []*Dump{storedAt(dump("a/p/c/9", -1000*day, 5, nil), now.Add(-2*day))},
			want:   []string{"max-age a/p/c/9"}},
		{name: "the age of an orphan counts from its upload",
			policy: Policy{OrphanGrace: day},
			dumps:  []*Dump{only(storedAt(dump("a/p/c/1", 9*day, 5, nil), now.Add(-time.Hour)), firstBody)}},
		{name: "keep-last protects the newest dumps of each container from max-age",
			policy: Policy{Limits: Limits{MaxAge: day, KeepLast: 1}},
			dumps:  []*Dump{dump("a/p/c/1", 3*day, 1, nil), dump("a/p/c/2", 2*day, 1, nil), dump("a/p/d/3", 9*day, 1, nil), dump("a/p-1/c/4", 9*day, 1, nil)},
			want:   []string{"max-age a/p/c/1"}},
		{name: "keep-last does not protect from size limits",
			policy: Policy{Limits: Limits{MaxAge: day, KeepLast: 1, MaxBytes: 10}},
			dumps:  []*Dump{dump("a/p/c/1", 3*day, 6, nil), dump("a/p/d/2", 2*day, 6, nil)},
			want:   []string{"max-bytes-per-namespace a/p/c/1"}},
		{name: "max-per-container keeps the newest dumps",
			policy: Policy{Limits: Limits{MaxPerContainer: 2}},
			dumps:  []*Dump{dump("a/p/c/1", 1, 1, nil), dump("a/p/c/2", 3, 1, nil), dump("a/p/c/3", 2, 1, nil)},
			want:   []string{"max-per-container a/p/c/2"}},
		{name: "max-bytes-per-namespace counts each namespace separately",
			policy: Policy{Limits: Limits{MaxBytes: 10}},
			dumps:  []*Dump{dump("a/p/c/1", 2, 6, nil), dump("a-b/p/c/2", 1, 6, nil), dump("ab/p/c/3", 3, 6, nil), dump("a/p/c/4", 1, 5, nil)},
			want:   []string{"max-bytes-per-namespace a/p/c/1"}},
		{name: "a dump larger than the size limit does not displace others",
			policy: Policy{MaxTotalBytes: 10},
			dumps:  []*Dump{dump("a/p/c/1", 9, 4, nil), dump("b/p/c/2", 1, 11, nil), dump("c/p/c/3", 5, 6, nil)},
			want:   []string{"max-bytes b/p/c/2"}},
		{name: "max-bytes removes the oldest dump of all namespaces",
			policy: Policy{MaxTotalBytes: 10},
			dumps:  []*Dump{dump("a/p/c/1", 1, 6, nil), dump("b/p/c/2", 3, 6, nil), dump("c/p/c/3", 2, 4, nil)},
			want:   []string{"max-bytes b/p/c/2"}},
		{name: "dumps that max-age removes do not count against size limits",
			policy: Policy{Limits: Limits{MaxAge: day, MaxBytes: 10}},
			dumps:  []*Dump{dump("a/p/c/1", 2*day, 9, nil), dump("a/p/c/2", 1, 9, nil)},
			want:   []string{"max-age a/p/c/1"}},
		{name: "limits of a namespace replace all default limits",
			policy: Policy{Limits: Limits{MaxAge: day, MaxPerContainer: 1}, Namespaces: map[string]Limits{"a": {MaxAge: 3 * day}}},
			dumps:  []*Dump{dump("a/p/c/1", 2*day, 1, nil), dump("a/p/c/2", 1, 1, nil), dump("b/p/c/3", 2*day, 1, nil), dump("b/p/c/4", 1, 1, nil)},
			want:   []string{"max-age b/p/c/3"}},
		{name: "leftovers and unfinished uploads are removed after their grace periods",
			policy:  Policy{OrphanGrace: day, UnfinishedUploadGrace: day},
			dumps:   []*Dump{onlyBody, onlyRecord},
			uploads: []storage.Upload{{Key: onlyBody.keys().others[0], ID: "x", Initiated: now.Add(-2 * day)}, {Key: onlyBody.keys().others[0], ID: "y", Initiated: now.Add(-day)}},
			want:    []string{"orphan a/p/c/1", "unfinished-upload a/p/c/1", "missing-body a/p/c/2"}},
		{name: "a context without a record is an orphan, and does not replace a body",
			policy: Policy{OrphanGrace: day},
			dumps:  []*Dump{only(dump("a/p/c/3", 2*day, 5, nil), context), only(dump("a/p/c/4", 2*day, 5, nil), record, context)},
			want:   []string{"orphan a/p/c/3", "missing-body a/p/c/4"}},
		{name: "unidentified dumps have their own limits, and max-per-container applies to each node",
			policy: Policy{Limits: Limits{MaxAge: 9 * day}, Namespaces: map[string]Limits{"_unknown": {MaxAge: 3 * day, MaxPerContainer: 1, MaxBytes: 10}}},
			dumps: []*Dump{
				dump("_unknown/n1/unknown/1", 4*day, 1, nil), dump("_unknown/n1/unknown/2", 2*day, 1, nil), dump("_unknown/n1/unknown/3", day, 4, nil),
				dump("_unknown/n2/unknown/4", day+1, 9, nil), dump("b/p/c/5", 8*day, 90, nil),
			},
			want: []string{"max-age _unknown/n1/unknown/1", "max-per-container _unknown/n1/unknown/2", "max-bytes-per-namespace _unknown/n2/unknown/4"}},
		{name: "other rules ignore leftovers",
			policy: Policy{Limits: Limits{MaxAge: 1, MaxPerContainer: 1, MaxBytes: 1}, MaxTotalBytes: 1},
			dumps:  []*Dump{onlyBody, onlyRecord}},
		{name: "min-retention protects recently stored dumps from max-age",
			policy: Policy{Limits: Limits{MaxAge: 30 * day, MinRetention: day}},
			dumps:  []*Dump{storedAt(dump("a/p/c/9", 100*day, 6, nil), now.Add(-time.Hour))},
		},
		{name: "without min-retention, recently stored dumps are removed",
			policy: Policy{Limits: Limits{MaxAge: 30 * day}},
			dumps:  []*Dump{storedAt(dump("a/p/c/8", 100*day, 6, nil), now.Add(time.Second))},
			want:   []string{"max-age a/p/c/8"}},
		{name: "min-retention does not protect from size limits",
			policy: Policy{Limits: Limits{MaxBytes: 10, MinRetention: day}},
			dumps:  []*Dump{dump("a/p/c/1", 2*time.Hour, 6, nil), dump("a/p/c/2", time.Hour, 6, nil)},
			want:   []string{"max-bytes-per-namespace a/p/c/1"}},
		{name: "the age counts from the upload if the crash is before 2020",
			policy: Policy{Limits: Limits{MaxAge: 2 * day}},
			dumps:  []*Dump{storedAt(dump("a/p/c/1", before2020, 5, nil), now.Add(-3*day)), storedAt(dump("a/p/c/2", before2020, 5, nil), now.Add(-day))},
			want:   []string{"max-age a/p/c/1"}},
		{name: "modules are kept a week longer than the dumps that need them",
			policy: Policy{Limits: Limits{MaxAge: 30 * day, KeepLast: 1, MaxPerContainer: 1}},
			dumps:  []*Dump{moduleDump("a", "u", 1, day, 1), moduleDump("a", "u", 2, 37*day, 1), moduleDump("a", "u", 3, 37*day+1, 1), moduleDump("a", "old", 4, 50*day, 1)},
			want:   []string{"max-age _modules/a/old/4", "max-age _modules/a/u/3"}},
		{name: "dumps with an impossible time are kept",
			policy: Policy{Limits: Limits{MaxAge: 30 * day, MinRetention: day}, OrphanGrace: day, UnfinishedUploadGrace: day},
			dumps:  []*Dump{storedAt(dump("a/p/c/1", day, 5, nil), time.Unix(0, 0)), only(storedAt(dump("a/p/c/2", day, 5, nil), time.Unix(0, 0)), firstBody)}, uploads: []storage.Upload{{Key: "a/p/c/1", Initiated: time.Unix(0, 0)}}},
		{name: "modules count against the size limits, and the oldest objects are removed first",
			policy: Policy{Limits: Limits{MaxBytes: 10}, MaxTotalBytes: 15},
			dumps: []*Dump{
				moduleDump("a", "u", 1, 3*day, 4), dump("a/p/c/2", 2*day, 6, nil), moduleDump("a", "u", 3, day, 4),
				moduleDump("b", "u", 4, 9*day, 3), dump("b/p/c/5", 8*day, 5, nil),
			},
			want: []string{"max-bytes-per-namespace _modules/a/u/1", "max-bytes _modules/b/u/4"}},
		{name: "modules outlast the cores of the following week at both size limits",
			policy: Policy{Limits: Limits{MaxBytes: 100}, MaxTotalBytes: 110},
			dumps: []*Dump{
				moduleDump("a", "u", 1, 6*day, 5), dump("a/p/c/2", 5*day, 50, nil), dump("a/p/c/3", day, 50, nil),
				moduleDump("b", "u", 4, 6*day, 5), dump("b/p/c/5", 5*day, 40, nil), dump("b/p/c/6", day, 40, nil),
			},
			want: []string{"max-bytes-per-namespace a/p/c/2", "max-bytes b/p/c/5"}},
		{name: "modules outlast all but one core of the same second",
			policy: Policy{MaxTotalBytes: 100},
			dumps:  []*Dump{moduleDump("a", "u", 1, 3*day, 5), dump("a/p/c/2", day, 50, nil), dump("a/p/c/3", day, 50, nil)},
			want:   []string{"max-bytes a/p/c/2"}},
		{name: "modules do not outlast later cores",
			policy: Policy{MaxTotalBytes: 100},
			dumps:  []*Dump{moduleDump("a", "u", 1, 12*day+1, 5), dump("a/p/c/2", 5*day, 50, nil), dump("a/p/c/3", day, 50, nil)},
			want:   []string{"max-bytes _modules/a/u/1"}},
		{name: "only the newest modules within a tenth of the limit outlast cores",
			policy: Policy{MaxTotalBytes: 100},
			dumps: []*Dump{
				moduleDump("a", "u", 1, 6*day, 1), moduleDump("a", "u", 2, 5*day, 10), moduleDump("a", "u", 3, 4*day, 11),
				dump("a/p/c/4", 3*day, 50, nil), dump("a/p/c/5", day, 50, nil),
			},
			want: []string{"max-bytes _modules/a/u/1", "max-bytes _modules/a/u/3", "max-bytes a/p/c/4"}},
		{name: "modules are removed before the newest core of their namespace, the oldest first",
			policy: Policy{MaxTotalBytes: 100},
			dumps: []*Dump{
				moduleDump("a", "u", 3, 4*day, 3), dump("a/p/c/4", 3*day, 97, nil),
				moduleDump("a", "u", 2, 2*day, 3), moduleDump("a", "u", 1, day, 3),
			},
			want: []string{"max-bytes _modules/a/u/2", "max-bytes _modules/a/u/3"}},
		{name: "modules without a core in their namespace keep their age",
			policy: Policy{MaxTotalBytes: 100},
			dumps: []*Dump{
				moduleDump("a", "u", 1, 4*day, 5), dump("b/p/c/2", 3*day, 50, nil),
				moduleDump("a", "u", 3, 2*day, 5), dump("b/p/c/4", day, 50, nil),
			},
			want: []string{"max-bytes _modules/a/u/1", "max-bytes b/p/c/2"}},
		{name: "a module that exceeds the limit does not displace dumps",
			policy: Policy{Limits: Limits{MaxBytes: 10}},
			dumps:  []*Dump{dump("a/p/c/1", 2*day, 10, nil), moduleDump("a", "u", 2, day, 11)},
			want:   []string{"max-bytes-per-namespace _modules/a/u/2"}},
	} {
		tc.run(t, nil)
	}
}

func TestAllLimitsRemoveTheSameOldestDump(t *testing.T) {
	policies := map[Rule]Policy{
		RuleMaxAge:               {Limits: Limits{MaxAge: day, KeepLast: 1}},
		RuleMaxPerContainer:      {Limits: Limits{MaxPerContainer: 1}},
		RuleMaxBytesPerNamespace: {Limits: Limits{MaxBytes: 1}},
		RuleMaxBytes:             {MaxTotalBytes: 1},
	}
	type ages struct{ crash, upload time.Duration }
	for name, c := range map[string]struct{ removed, kept ages }{
		"a late upload does not make a dump new":        {ages{9 * day, 2 * day}, ages{5 * day, 5 * day}},
		"a crash after the upload counts as the upload": {ages{-9 * day, 5 * day}, ages{4 * day, 4 * day}},
		"a crash before 2020 counts as the upload":      {ages{5 * day, 5 * day}, ages{before2020, 4 * day}},
		"the upload decides between equal crash times":  {ages{5 * day, 4 * day}, ages{5 * day, 3 * day}},
	} {
		for rule, policy := range policies {
			planTest{name: name + "/" + string(rule), policy: policy, want: []string{string(rule) + " a/p/c/2"}, dumps: []*Dump{
				storedAt(dump("a/p/c/1", c.kept.crash, 1, nil), now.Add(-c.kept.upload)),
				storedAt(dump("a/p/c/2", c.removed.crash, 1, nil), now.Add(-c.removed.upload)),
			}}.run(t, nil)
		}
	}
}

func TestPlanForDeletedNamespaces(t *testing.T) {
	old := &Origin{NamespaceUID: "old", ClusterUID: "east"}
	cur := &Origin{NamespaceUID: "cur", ClusterUID: "east"}
	unknown := &Origin{ClusterUID: "east"}
	west := &Origin{NamespaceUID: "old", ClusterUID: "west"}
	cluster := &Cluster{
		UID: "east", Namespaces: map[string]Namespace{"a": {UID: "cur", Created: now.Add(-10 * day)}},
		Missing: map[string]time.Time{"a/old": now.Add(-8 * day), "b/": now.Add(-8 * day), "b/old": now.Add(-6 * day), "c/old": now.Add(-8 * day)},
	}
	gone := Policy{GoneNamespaceGrace: 7 * day, MinRetention: day, Namespaces: weekOnly("a")}
	for _, tc := range []planTest{
		{name: "the namespace of unidentified dumps is never missing",
			policy: gone,
			dumps:  []*Dump{dump("_unknown/node/unknown/1", 30*day, 1, unknown), dump("_unknown/node/unknown/2", 30*day, 1, old), dump("b/p/c/3", 30*day, 1, unknown)},
			want:   []string{"gone-namespace b/p/c/3"}},
		{name: "gone-namespace removes dumps of any age after the grace period",
			policy: gone,
			dumps:  []*Dump{dump("b/p/c/1", 30*day, 1, old), dump("c/p/c/2", 30*day, 1, old), dump("c/p/c/3", 2*day, 1, old), dump("c/p/c/4", 9*time.Hour, 1, old)},
			want:   []string{"gone-namespace c/p/c/2", "gone-namespace c/p/c/3"}},
		{name: "gone-namespace needs the time since which the namespace is missing",
			policy: gone,
			dumps:  []*Dump{dump("d/p/c/1", 30*day, 1, old)}},
		{name: "gone-namespace removes only dumps with the UID of the deleted namespace",
			policy: gone,
			dumps:  []*Dump{dump("a/p/c/1", 30*day, 1, old), dump("a/p/c/2", 30*day, 1, cur), dump("a/p/c/3", 30*day, 1, unknown), dump("a/p/c/4", 30*day, 1, nil)},
			want:   []string{"gone-namespace a/p/c/1"}},
		{name: "gone-namespace keeps dumps of other and unknown clusters",
			policy: gone,
			dumps:  []*Dump{dump("b/p/c/1", 30*day, 1, west), dump("a/p/c/2", 30*day, 1, west), dump("c/p/c/3", 30*day, 1, &Origin{NamespaceUID: "old"})}},
	} {
		tc.run(t, cluster)
	}
	planTest{name: "the namespaces are unknown", policy: gone, dumps: []*Dump{dump("b/p/c/1", 30*day, 1, old)}}.run(t, nil)
}

// A tenant can store many small modules, and gc keeps all descriptions in memory.
func TestP21_ModulesOfANamespaceAreLimited(t *testing.T) {
	for limit, want := range map[int][]string{0: nil, 1: {"max-per-container _modules/a/u/1"}} {
		inv := &Inventory{Dumps: []*Dump{moduleDump("a", "old", 1, 3*day, 1), moduleDump("b", "u", 1, 3*day, 1)}}
		for i := range maxModules + 1 {
			inv.Dumps = append(inv.Dumps, moduleDump("a", "u", i+1, 2*day-time.Duration(i), 1))
		}
		if got := short(Policy{MaxPerContainer: limit}.Plan(inv, nil, now)); !slices.Equal(got, want) {
			t.Errorf("limit %d: got %q, want %q", limit, got, want)
		}
	}
}

func TestEveryRuleHasAReason(t *testing.T) {
	for _, rule := range Rules() {
		if reason := (Policy{}).Reason(rule, Key{}); reason == string(rule) {
			t.Errorf("rule %s has no reason", rule)
		}
	}
}
