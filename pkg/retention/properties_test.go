// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"example.io/coredump/pkg/storage"
)

var now = time.Date(2026, 11, 21, 4, 0, 0, 0, time.UTC)

const (
	day   = 24 * time.Hour
	cases = 200 // random inventories for each property
)

// random returns a random inventory and its cluster. They contain similar names, incomplete dumps,
// equal times, dumps from the future, modules, deleted and recreated namespaces, other clusters,
// and dumps without an origin.
func random(r *rand.Rand) (*Inventory, *Cluster) {
	cluster := &Cluster{UID: "here", Namespaces: map[string]Namespace{}}
	for _, ns := range []string{"a", "a-b", "ab"} {
		if r.IntN(3) > 0 {
			cluster.Namespaces[ns] = Namespace{UID: "uid-1", Created: now.Add(-time.Duration(r.IntN(40)) * day)}
		}
	}
	origins := []*Origin{nil, {NamespaceUID: "uid-1", ClusterUID: "here"}, {NamespaceUID: "uid-2", ClusterUID: "here"}, {ClusterUID: "here"}, {}, {NamespaceUID: "uid-2", ClusterUID: "other"}}
	inv := &Inventory{}
	for i := range r.IntN(40) {
		d := &Dump{
			Namespace: pick(r, "a", "a-b", "ab"), ID: fmt.Sprintf("20261101t000000z-%010x", i),
			Stored: now.Add(-time.Duration(r.IntN(40)-2) * day),
			Bytes:  int64(r.IntN(100)),
			Origin: pick(r, origins...),
		}
		d.Dir = d.Namespace + pick(r, "/p/", "/p.1/", "/p-1/") + pick(r, "c/", "c-1/")
		d.Crashed = d.Stored.Add(-time.Duration(r.IntN(10)-2) * day) // a tenant can forge a time in the future
		file := firstBody + r.IntN(3)
		if r.IntN(5) == 0 {
			d.Namespace = storage.UnknownNamespace
			d.Dir = pick(r, "_unknown/p/unknown/", "_unknown/p-1/unknown/")
		} else if r.IntN(4) == 0 {
			d.Key = moduleKey(d.Namespace, pick(r, "uid-1", "uid-2"), i)
			d.Crashed = time.Time{}
			file = len(suffixes) - 1
		}
		d.objects = objects{record: r.IntN(5) > 0, 1: !d.Module && r.IntN(2) > 0}
		d.objects[file] = r.IntN(5) > 0
		if d.objects != (objects{}) {
			inv.Dumps = append(inv.Dumps, d)
		}
		if r.IntN(10) == 0 {
			inv.Uploads = append(inv.Uploads, storage.Upload{Key: d.Dir + d.ID + suffixes[file], ID: fmt.Sprint(i), Initiated: d.Stored})
		}
	}
	cluster.UpdateMissing(Policy{GoneNamespaceGrace: time.Hour}, inv, nil, now)
	for _, key := range slices.Sorted(maps.Keys(cluster.Missing)) { // so that a seed has one result
		cluster.Missing[key] = now.Add(-time.Duration(r.IntN(40)) * day)
	}
	return inv, cluster
}

func randomPolicy(r *rand.Rand) Policy {
	limits := func() Limits {
		return Limits{MaxAge: days(r), KeepLast: r.IntN(3), MaxPerContainer: r.IntN(4), MaxBytes: int64(r.IntN(4) * 90), MinRetention: days(r) / 10}
	}
	return Policy{
		Limits: limits(), Namespaces: map[string]Limits{"ab": limits()}, MaxTotalBytes: int64(r.IntN(4) * 150),
		OrphanGrace: days(r), UnfinishedUploadGrace: days(r), GoneNamespaceGrace: days(r),
	}
}

// days returns 0, 10, 20 or 30 days.
func days(r *rand.Rand) time.Duration { return time.Duration(r.IntN(4)*10) * day }

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// forAll checks a property for many random inventories and policies. The name of the subtest
// contains the seed.
func forAll(t *testing.T, property func(t *testing.T, r *rand.Rand, inv *Inventory, cluster *Cluster, p Policy)) {
	for i := range uint64(cases) {
		r := rand.New(rand.NewPCG(i, 0))
		inv, cluster := random(r)
		p := randomPolicy(r)
		if ok := t.Run(fmt.Sprint("seed ", i), func(t *testing.T) { property(t, r, inv, cluster, p) }); !ok {
			return
		}
	}
}

// after returns the inventory after the plan has been executed.
func after(inv *Inventory, p *Plan) *Inventory {
	gone := map[string]bool{}
	for _, a := range p.Actions {
		gone[id(a)] = true
	}
	rest := &Inventory{}
	for i := range inv.Dumps {
		if !gone[id(Action{Dump: inv.Dumps[i]})] {
			rest.Dumps = append(rest.Dumps, inv.Dumps[i])
		}
	}
	for i := range inv.Uploads {
		if !gone[id(Action{Upload: &inv.Uploads[i]})] {
			rest.Uploads = append(rest.Uploads, inv.Uploads[i])
		}
	}
	return rest
}

func id(a Action) string {
	if a.Upload != nil {
		return "upload " + a.Upload.Key + " " + a.Upload.ID
	}
	return "dump " + a.Dump.recordKey()
}

func ids(p *Plan) (all []string) {
	for _, a := range p.Actions {
		all = append(all, string(a.Rule)+" "+id(a))
	}
	return all
}

func TestPlanCountsEveryObjectOnce(t *testing.T) {
	forAll(t, func(t *testing.T, _ *rand.Rand, inv *Inventory, cluster *Cluster, p Policy) {
		plan := p.Plan(inv, cluster, now)
		rest := after(inv, plan)
		if got, want := len(plan.Actions), len(inv.Dumps)+len(inv.Uploads)-len(rest.Dumps)-len(rest.Uploads); got != want {
			t.Errorf("%d actions remove %d objects", got, want)
		}
		if got := plan.Kept.N + plan.KeptModules.N + plan.Incomplete.N; got != len(rest.Dumps) {
			t.Errorf("plan keeps %d dumps, modules and leftovers, want %d", got, len(rest.Dumps))
		}
		var bytes int64
		for _, d := range rest.Dumps {
			bytes += d.Bytes
		}
		if got := plan.Kept.Bytes + plan.KeptModules.Bytes + plan.Incomplete.Bytes; got != bytes {
			t.Errorf("plan keeps %d bytes, want %d", got, bytes)
		}
	})
}

func TestSecondPlanIsEmpty(t *testing.T) {
	forAll(t, func(t *testing.T, _ *rand.Rand, inv *Inventory, cluster *Cluster, p Policy) {
		if again := p.Plan(after(inv, p.Plan(inv, cluster, now)), cluster, now); len(again.Actions) != 0 {
			t.Errorf("second plan: %q", ids(again))
		}
	})
}

func TestPlanDoesNotDependOnInventoryOrder(t *testing.T) {
	forAll(t, func(t *testing.T, r *rand.Rand, inv *Inventory, cluster *Cluster, p Policy) {
		want := ids(p.Plan(inv, cluster, now))
		r.Shuffle(len(inv.Dumps), func(i, j int) { inv.Dumps[i], inv.Dumps[j] = inv.Dumps[j], inv.Dumps[i] })
		r.Shuffle(len(inv.Uploads), func(i, j int) { inv.Uploads[i], inv.Uploads[j] = inv.Uploads[j], inv.Uploads[i] })
		if got := ids(p.Plan(inv, cluster, now)); !slices.Equal(got, want) {
			t.Errorf("got\n%q\nwant\n%q", got, want)
		}
	})
}

func TestGracePeriodsAreRespected(t *testing.T) {
	forAll(t, func(t *testing.T, _ *rand.Rand, inv *Inventory, cluster *Cluster, p Policy) {
		for _, a := range p.Plan(inv, cluster, now).Actions {
			maxAge := p.limits(Key{Namespace: a.Key().Namespace}).MaxAge
			if a.Key().Module {
				maxAge += storage.ModuleRefresh
			}
			least := map[Rule]time.Duration{
				RuleOrphan: p.OrphanGrace, RuleMissingBody: p.OrphanGrace, RuleUnfinishedUpload: p.UnfinishedUploadGrace,
				RuleMaxAge: maxAge,
			}[a.Rule]
			if age := now.Sub(a.Created()); least > 0 && age <= least {
				t.Errorf("%s removes %s after %v, minimum %v", a.Rule, id(a), age, least)
			}
			if a.Rule == RuleGoneNamespace && now.Sub(cluster.Missing[NamespaceID{a.Dump.Namespace, a.Dump.Origin.NamespaceUID}.String()]) <= p.GoneNamespaceGrace {
				t.Errorf("%s removes %s, namespace first missed at %v", a.Rule, id(a), cluster.Missing[NamespaceID{a.Dump.Namespace, a.Dump.Origin.NamespaceUID}.String()])
			}
			protected := p.limits(a.Key()).MinRetention
			if byAge := a.Rule == RuleGoneNamespace || a.Rule == RuleMaxAge; byAge && protected > 0 && now.Sub(a.Dump.Stored) <= protected {
				t.Errorf("%s removes %s after %v, minimum retention %v", a.Rule, id(a), now.Sub(a.Dump.Stored), protected)
			}
		}
	})
}

func TestNothingIsRemovedByAgeIfAgesAreUnknown(t *testing.T) {
	forAll(t, func(t *testing.T, _ *rand.Rand, inv *Inventory, cluster *Cluster, p Policy) {
		p.AgesUnknown = true
		want := ids(p.Plan(inv, cluster, now.Add(-1000*day)))
		if got := ids(p.Plan(inv, cluster, now.Add(1000*day))); !slices.Equal(got, want) {
			t.Errorf("1000 days ago, the plan was\n%q, and in 1000 days it is\n%q", want, got)
		}
	})
}

func TestKeepLastProtectsNewestDumpsFromMaxAge(t *testing.T) {
	forAll(t, func(t *testing.T, _ *rand.Rand, inv *Inventory, cluster *Cluster, p Policy) {
		oversized := func(d *Dump) bool {
			l := p.limits(d.Key).MaxBytes
			return l > 0 && d.Bytes > l || p.MaxTotalBytes > 0 && d.Bytes > p.MaxTotalBytes
		}
		for _, a := range p.Plan(inv, cluster, now).Actions {
			if a.Rule != RuleMaxAge {
				continue
			}
			newer := 0
			for i := range inv.Dumps {
				d := inv.Dumps[i]
				if d.isComplete() && compareDir(d.Key, a.Dump.Key) == 0 && newestFirst(d, a.Dump) < 0 && !oversized(d) {
					newer++
				}
			}
			if keep := p.limits(a.Dump.Key).KeepLast; newer < keep {
				t.Errorf("max-age removes %s with %d newer dumps, keep-last is %d", id(a), newer, keep)
			}
		}
	})
}

func TestSizeLimitsRemoveOnlyTheOldestUntilTheRestFits(t *testing.T) {
	forAll(t, func(t *testing.T, _ *rand.Rand, inv *Inventory, cluster *Cluster, p Policy) {
		plan := p.Plan(inv, cluster, now)
		rest := after(inv, plan)
		checkSizeLimit(t, "all", rest, plan, cluster, p.MaxTotalBytes, RuleMaxBytes, func(*Dump) bool { return true })
		for i := range plan.Actions { // the limits of namespaces include the dumps that the last rule removes
			if a := &plan.Actions[i]; a.Rule == RuleMaxBytes {
				rest.Dumps = append(rest.Dumps, a.Dump)
			}
		}
		for _, ns := range []string{"a", "a-b", "ab"} {
			checkSizeLimit(t, ns, rest, plan, nil, p.limits(Key{Namespace: ns}).MaxBytes, RuleMaxBytesPerNamespace, func(d *Dump) bool { return d.Namespace == ns })
		}
	})
}

// checkSizeLimit checks that the remaining dumps and modules fit into the limit, that the last
// removed one would not fit, and that no older one of the same namespace remains. The surplus of
// workloads, modules, and the dumps of the cluster's deleted namespaces can have another place in
// that order.
func checkSizeLimit(t *testing.T, name string, rest *Inventory, plan *Plan, cluster *Cluster, limit int64, rule Rule, in func(*Dump) bool) {
	t.Helper()
	var total int64
	for i := range rest.Dumps {
		if d := rest.Dumps[i]; in(d) && d.isComplete() {
			total += d.Bytes
		}
	}
	if limit > 0 && total > limit {
		t.Errorf("%s: %d bytes remain, limit %d", name, total, limit)
	}
	newestRemoved := map[string]*Dump{}
	var last int64 // the maximum size of the last removed one
	isDeleted := func(d *Dump) bool {
		_, deleted := (&planner{Policy: plan.Policy, cluster: cluster}).deletedSince(d.Namespace, d.Origin)
		return deleted
	}
	for _, a := range plan.Actions {
		switch {
		case a.Rule != rule || !in(a.Dump) || a.Dump.Bytes > limit:
		case a.surplus || a.Dump.Module || isDeleted(a.Dump):
			last = max(last, a.Dump.Bytes)
		case newestRemoved[a.Dump.Namespace] == nil || newestFirst(a.Dump, newestRemoved[a.Dump.Namespace]) < 0:
			newestRemoved[a.Dump.Namespace] = a.Dump
		}
	}
	for _, newest := range newestRemoved {
		last = max(last, newest.Bytes)
	}
	if last > 0 && total+last <= limit {
		t.Errorf("%s: %d bytes remain and the last removal had at most %d bytes, limit %d", name, total, last, limit)
	}
	var favored int64
	for _, d := range rest.Dumps {
		newest := newestRemoved[d.Namespace]
		if newest == nil {
			continue
		}
		older := newest.created().Sub(d.created())
		if !in(d) || !d.isComplete() || older <= 0 {
			continue
		}
		if favored += d.Bytes; !d.Module || older > storage.ModuleRefresh || favored > limit/10 {
			t.Errorf("%s: %s remains and %s, which is newer, was removed", name, d.recordKey(), newest.recordKey())
		}
	}
}

func TestSelectedDumpsStaySelected(t *testing.T) {
	alone := map[Rule]func(Policy) Policy{
		RuleOrphan:               func(p Policy) Policy { return Policy{OrphanGrace: p.OrphanGrace} },
		RuleUnfinishedUpload:     func(p Policy) Policy { return Policy{UnfinishedUploadGrace: p.UnfinishedUploadGrace} },
		RuleGoneNamespace:        func(p Policy) Policy { return Policy{GoneNamespaceGrace: p.GoneNamespaceGrace} },
		RuleMaxAge:               func(p Policy) Policy { return Policy{MaxAge: p.MaxAge, KeepLast: p.KeepLast} },
		RuleMaxPerContainer:      func(p Policy) Policy { return Policy{MaxPerContainer: p.MaxPerContainer} },
		RuleMaxBytesPerNamespace: func(p Policy) Policy { return Policy{MaxBytes: p.MaxBytes} },
		RuleMaxBytes:             func(p Policy) Policy { return Policy{MaxTotalBytes: p.MaxTotalBytes} },
	}
	for rule, policy := range alone {
		t.Run(string(rule), func(t *testing.T) {
			forAll(t, func(t *testing.T, r *rand.Rand, inv *Inventory, cluster *Cluster, p Policy) {
				p = policy(p)
				later := ids(p.Plan(inv, cluster, now.Add(time.Duration(r.IntN(20))*day)))
				for _, a := range ids(p.Plan(inv, cluster, now)) {
					if !slices.Contains(later, a) {
						t.Errorf("%s: selected now but not later", a)
					}
				}
			})
		})
	}
}

func TestEmptyPolicyRemovesNothing(t *testing.T) {
	forAll(t, func(t *testing.T, _ *rand.Rand, inv *Inventory, cluster *Cluster, _ Policy) {
		if plan := (Policy{}).Plan(inv, cluster, now); len(plan.Actions) != 0 {
			t.Errorf("plan: %q", ids(plan))
		}
	})
}
