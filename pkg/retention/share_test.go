// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// The third of the limit is 30 bytes.
func TestOrderAtTheTotalLimit(t *testing.T) {
	counted := Limits{MaxPerContainer: 20}
	policy := Policy{Limits: counted, MaxTotalBytes: 90, Namespaces: map[string]Limits{"held": {}}}
	// cores returns numbered dumps of a namespace, an hour apart. The last one has the age.
	cores := func(namespace string, age time.Duration, sizes ...int64) (dumps []*Dump) {
		for i, size := range sizes {
			dumps = append(dumps, dump(fmt.Sprint(namespace, "/p/c/", i+1), age+time.Duration(len(sizes)-1-i)*time.Hour, size, nil))
		}
		return dumps
	}
	program := func(namespace string, age time.Duration, size int64) []*Dump {
		return []*Dump{moduleDump(namespace, "u", 9, age, size)}
	}
	echo := func(namespace string, age time.Duration, size int64) []*Dump {
		d := dump(namespace+"/p/c/8", age, size, nil)
		d.echo = true
		return []*Dump{d}
	}
	storm := cores("big", 0, 20, 20, 20, 20)
	for name, c := range map[string]struct {
		dumps   [][]*Dump
		removed []string
	}{
		"a large namespace loses only until the rest fits": {
			[][]*Dump{cores("a", day, 11), storm}, []string{"big/p/c/1"}},
		"nothing is removed if all fits": {
			[][]*Dump{cores("a", 9*day, 10), storm}, nil},
		"a dump that is exactly a week older stays": {
			[][]*Dump{cores("a", 7*day, 11), storm}, []string{"big/p/c/1"}},
		"a dump that is over a week older goes first": {
			[][]*Dump{cores("a", 7*day+time.Second, 11), storm}, []string{"a/p/c/1"}},
		"old dumps go only until the rest fits": {
			[][]*Dump{cores("a", 9*day, 10, 10), storm}, []string{"a/p/c/1"}},
		"the week ends with the newest dump, not now": {
			[][]*Dump{cores("a", 26*day, 11), cores("big", 20*day, 20, 20, 20, 20)}, []string{"big/p/c/1"}},
		"exactly a third is not too much": {
			[][]*Dump{cores("a", day, 11), cores("big", 0, 15, 15, 50)}, []string{"a/p/c/1"}},
		"one byte more is too much": {
			[][]*Dump{cores("a", day, 11), cores("big", 0, 16, 15, 50)}, []string{"big/p/c/1"}},
		"the largest dump does not count, even if it is the oldest": {
			[][]*Dump{cores("a", day, 11), cores("big", 0, 50, 15, 15)}, []string{"a/p/c/1"}},
		"the cut can be enough": {
			[][]*Dump{cores("a", day, 25, 25), storm}, []string{"big/p/c/1", "big/p/c/2"}},
		"after the cut to a third, the oldest of all go": {
			[][]*Dump{cores("a", day, 26, 25), storm}, []string{"a/p/c/1", "big/p/c/1", "big/p/c/2"}},
		"of two large namespaces, the oldest dump goes, not that of the larger one": {
			[][]*Dump{cores("a", 2*day, 1), cores("b", day, 11, 11, 11, 11), cores("big", 0, 14, 14, 14, 14)}, []string{"b/p/c/1"}},
		"a namespace without a limit on the number is not cut": {
			[][]*Dump{cores("a", day, 11), cores("held", 0, 20, 20, 20, 20)}, []string{"a/p/c/1"}},
		"such a namespace still loses its old dumps first": {
			[][]*Dump{cores("held", 8*day, 11), storm}, []string{"held/p/c/1"}},
		"programs count for the third": {
			[][]*Dump{cores("a", day, 11), cores("big", 0, 15, 15, 49), program("big", day, 1)},
			[]string{"big/p/c/1"}},
		"a later program does not move the week": {
			[][]*Dump{cores("a", 9*day, 11), cores("big", 3*day, 20, 20, 20, 20), program("b", 0, 1)}, []string{"big/p/c/1"}},
		"a new program of an old core does not begin the week": {
			[][]*Dump{cores("a", 9*day, 11), program("a", day, 1), storm}, []string{"_modules/a/u/9", "a/p/c/1"}},
		"a new echo goes first, and does not begin the week": {
			[][]*Dump{cores("a", 9*day, 11), echo("b", 0, 1), storm}, []string{"a/p/c/1", "b/p/c/8"}},
		"an echo goes before the dumps of a large namespace": {
			[][]*Dump{cores("a", day, 10), echo("b", 0, 1), storm}, []string{"b/p/c/8"}},
		"programs before the first dump of the week go with older dumps": {
			[][]*Dump{program("a", day+time.Hour, 1), cores("a", day, 10), storm}, []string{"_modules/a/u/9"}},
		"without dumps, the oldest program goes": {
			[][]*Dump{program("a", day, 50), program("b", 0, 50)}, []string{"_modules/a/u/9"}},
	} {
		tc := planTest{name: name, policy: policy, dumps: slices.Concat(c.dumps...)}
		for _, removed := range c.removed {
			tc.want = append(tc.want, "max-bytes "+removed)
		}
		tc.run(t, nil)
	}
}

// forAllWeeks checks a property for many random buckets, most of them above the limit on the total.
// They have programs and echoes, but no surplus.
func forAllWeeks(t *testing.T, property func(t *testing.T, b *tagged)) {
	for seed := range uint64(10 * cases) {
		r := rand.New(rand.NewPCG(seed, 0))
		b := newTagged()
		b.MaxTotalBytes = int64(300 + r.IntN(900))
		namespaces := []string{"a", "a", "b", "c", "d"}[:1+r.IntN(5)]
		for i := range 10 + r.IntN(40) {
			namespace := pick(r, namespaces...)
			age := time.Duration(r.IntN(pick(r, 100, 400))) * time.Hour
			if r.IntN(6) == 0 {
				b.Dumps = append(b.Dumps, moduleDump(namespace, "u", i, age, int64(1+r.IntN(40))))
				continue
			}
			b.put("", fmt.Sprintf("%s/app%s-0/app", namespace, suffix(i)), age, int64(1+r.IntN(pick(r, 30, 200))))
			b.Dumps[i].echo = r.IntN(20) == 0
		}
		if !t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) { property(t, b) }) {
			return
		}
	}
}

// byAge returns the removals of release 0.10.0 for a bucket without a surplus.
func (b *tagged) byAge() (removed []*Dump) {
	dumps := slices.SortedFunc(slices.Values(b.Dumps), func(a, b *Dump) int { return newestFirst(b, a) })
	total := totalBytes(dumps)
	for _, d := range favorModules(dumps, b.MaxTotalBytes/moduleShare) {
		if total > b.MaxTotalBytes {
			removed = append(removed, d)
			total -= d.Bytes
		}
	}
	return removed
}

func totalBytes(dumps []*Dump) (total int64) {
	for _, d := range dumps {
		total += d.Bytes
	}
	return total
}

func TestOldestAreRemovedWhileTheDumpsOfAWeekFit(t *testing.T) {
	var fitting int
	forAllWeeks(t, func(t *testing.T, b *tagged) {
		isCore := func(d *Dump) bool { return !d.Module && !d.echo }
		cores := slices.DeleteFunc(slices.Clone(b.Dumps), func(d *Dump) bool { return !isCore(d) })
		newest := slices.MinFunc(cores, newestFirst).created()
		want := &Plan{}
		for _, d := range b.byAge() {
			if isCore(d) && newest.Sub(d.created()) <= 7*day {
				return
			}
			want.Actions = append(want.Actions, Action{Rule: RuleMaxBytes, Dump: d})
		}
		fitting += min(1, len(want.Actions))
		slices.SortFunc(want.Actions, byKey)
		if got := ids(b.plan()); !slices.Equal(got, ids(want)) {
			t.Errorf("the plan is\n%q, want the oldest:\n%q", got, ids(want))
		}
	})
	if fitting < cases {
		t.Errorf("in %d buckets above the limit, the week fits, want at least %d", fitting, cases)
	}
}

func TestNamespaceWithinItsThirdLosesNoMoreThanByAge(t *testing.T) {
	forAllWeeks(t, func(t *testing.T, b *tagged) {
		sum := map[string]int64{}
		largest := map[string]int64{}
		for _, d := range b.Dumps {
			sum[d.Namespace] += d.Bytes
			largest[d.Namespace] = max(largest[d.Namespace], d.Bytes)
		}
		byAge := b.byAge()
		for _, a := range b.plan().Actions {
			within := 3*(sum[a.Dump.Namespace]-largest[a.Dump.Namespace]) <= b.MaxTotalBytes
			if within && !slices.Contains(byAge, a.Dump) {
				t.Errorf("the plan removes %s, want it to stay, as in the order by age", id(a))
			}
		}
	})
}

func TestEachNamespaceLosesItsDumpsInTheOrderByAge(t *testing.T) {
	forAllWeeks(t, func(t *testing.T, b *tagged) {
		rest := after(&b.Inventory, b.plan()).Dumps
		if total := totalBytes(rest); total > b.MaxTotalBytes {
			t.Errorf("%d bytes stay, want at most %d", total, b.MaxTotalBytes)
		}
		order := slices.SortedFunc(slices.Values(b.Dumps), func(a, b *Dump) int { return newestFirst(b, a) })
		kept := map[string]*Dump{}
		for _, d := range favorModules(order, b.MaxTotalBytes/moduleShare) {
			if slices.Contains(rest, d) {
				kept[d.Namespace] = d
			} else if earlier := kept[d.Namespace]; earlier != nil {
				t.Errorf("the plan removes %s, want %s to go before it", d.recordKey(), earlier.recordKey())
			}
		}
	})
}

// Postpone counts the surplus only by its bytes.
func TestRemovalsBeyondAThirdAreNotSurplus(t *testing.T) {
	forAllWeeks(t, func(t *testing.T, b *tagged) {
		if slices.ContainsFunc(b.plan().Actions, func(a Action) bool { return a.surplus }) {
			t.Error("the plan has a surplus, want none")
		}
	})
}
