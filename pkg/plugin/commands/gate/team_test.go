// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"time"
)

// bug is a cause of crashes.
type bug struct {
	name string
	// mean is the mean time between the crashes of a pod. It is 0 for a crash loop.
	mean time.Duration
	// atStart is the probability of a crash when a pod starts.
	atStart  float64
	severe   bool // the team reacts to it
	repaired bool // without a new version, as in a ConfigMap
	// inUse is the time for which it was in all pods, in rollouts that were not rolled back.
	inUse time.Duration
}

func (b *bug) loops() bool { return b.mean == 0 && !b.repaired }

// accepted is the truth that gate must find: the workload has run with the bug for a day.
func (b *bug) accepted() bool { return b.mean > 0 && b.inUse >= day }

// event is a crash.
type event struct {
	pod *pod
	bug *bug
	at  time.Time
}

// team is a model of the owners of a workload, who release versions and react to crashes.
type team struct {
	controller
	random   *rand.Rand
	interval time.Duration // mean time between releases
	podLife  time.Duration // mean time until a pod is evicted
	recreate bool          // replaces all pods at once

	bugs     map[string][]*bug        // by version
	inUse    map[string]time.Duration // by version; see bug.inUse
	bugCount int
	crashes  []event
	rollout  time.Time // when the last one began
	replaced string    // the version that was stable then
	failed   []string  // versions with a severe bug
	log      []string
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func (t *team) chance(p float64) bool { return t.random.Float64() < p }

// between returns a time with a log-uniform distribution.
func (t *team) between(low, high time.Duration) time.Duration {
	return time.Duration(float64(low) * math.Pow(float64(high)/float64(low), t.random.Float64())).Truncate(time.Second)
}

// after returns the time of the next event of a Poisson process.
func (t *team) after(from time.Time, mean time.Duration) time.Time {
	return from.Add(time.Second + time.Duration(min(t.random.ExpFloat64(), 20)*float64(mean)).Truncate(time.Second))
}

// newTeam returns a history that ends during a rollout or soon after it.
func newTeam(seed uint64) *team {
	r := rand.New(rand.NewPCG(seed, 0))
	t := &team{
		kind: oneOf(r, deployment, deployment, statefulSet, daemonSet, argo), replicas: oneOf(r, 1, 2, 3, 5), limit: oneOf(r, 0, 1, 2, 10, 10),
		now:    time.Date(2026, 12, 23, 12, r.IntN(24*60), 0, 0, time.UTC),
		random: r, bugs: map[string][]*bug{}, inUse: map[string]time.Duration{},
		interval: oneOf(r, 4*time.Hour, 12*time.Hour, day, 3*day, 14*day), podLife: oneOf(r, 12*time.Hour, 5*day, 1000*day),
	}
	t.created = t.now
	t.recreate = t.kind == deployment && t.chance(0.2)
	t.manual = t.kind == argo || !t.hasReplicaSets() && t.chance(0.3)
	var old []*bug
	for range r.IntN(3) {
		old = append(old, t.newBug(bug{mean: t.between(2*time.Hour, 100*day), atStart: oneOf(r, 0, 0, 0, 0.05)}))
	}
	t.apply(t.newVersion(old...))
	t.complete()
	t.run(t.between(2*day, 60*day), true)
	next := t.release()
	for range r.IntN(16) {
		next = t.live(next)
	}
	t.start(next)
	wait := t.between(2*time.Minute, 2*time.Hour)
	if first := t.between(time.Minute, 20*time.Minute); first < wait && t.completes() {
		t.run(first, false)
		if t.stable != t.target { // a complete rollout makes no further progress
			t.complete()
		}
		wait -= first
	}
	t.run(wait, false)
	return t
}

func (t *team) newBug(b bug) *bug {
	t.bugCount++
	b.name = fmt.Sprintf("bug_%c", 'a'+t.bugCount)
	return &b
}

func (t *team) newVersion(bugs ...*bug) string {
	version := fmt.Sprint("v", len(t.bugs)+1)
	t.bugs[version] = bugs
	return version
}

// release returns the next version. It usually lacks the severe bugs of the stable one.
func (t *team) release() string {
	bugs := slices.DeleteFunc(slices.Clone(t.bugs[t.stable]), func(b *bug) bool { return b.severe || t.chance(0.03) })
	switch p := t.random.Float64(); {
	case p < 0.12:
		bugs = append(bugs, t.newBug(bug{severe: true}))
	case p < 0.24:
		bugs = append(bugs, t.newBug(bug{severe: true, mean: t.between(5*time.Minute, 2*time.Hour)}))
	case p < 0.29:
		bugs = append(bugs, t.newBug(bug{mean: t.between(day, 100*day)}))
	case p < 0.35 && len(t.failed) > 0: // an old manifest is applied again
		if version := oneOf(t.random, t.failed...); version != t.target {
			return version
		}
	case p < 0.41 && len(t.failed) > 0: // a branch is merged again
		bugs = t.bugs[oneOf(t.random, t.failed...)]
	}
	return t.newVersion(bugs...)
}

// start begins the rollout of a version.
func (t *team) start(version string) {
	t.note("apply %s", version)
	t.apply(version)
	if t.manual && t.kind != argo && t.chance(0.5) { // OnDelete or partition
		t.run(t.between(time.Minute, 3*day), false)
	}
	t.rollout = t.now
	t.replaced = t.stable
	t.begin()
	if t.recreate || t.target == t.stable {
		t.complete()
	}
}

// completes reports whether the other pods follow the first one.
func (t *team) completes() bool {
	bugs := t.bugs[t.target]
	return !slices.ContainsFunc(bugs, (*bug).loops) && (!t.manual || !slices.ContainsFunc(bugs, isSevere) || t.chance(0.3))
}

func isSevere(b *bug) bool { return b.severe && !b.repaired }

// live rolls a version out, and returns the next one when the team is about to apply it.
func (t *team) live(version string) (next string) {
	previous := t.stable
	t.start(version)
	t.run(t.between(time.Minute, 20*time.Minute), false)
	if t.completes() {
		t.complete()
	}
	i := slices.IndexFunc(t.bugs[version], isSevere)
	if i < 0 || version == previous {
		t.run(t.after(t.now, t.interval).Sub(t.now), t.stable == version)
		return t.release()
	}
	t.failed = append(t.failed, version)
	reaction := oneOf(t.random, t.between(5*time.Minute, time.Hour), t.between(5*time.Minute, time.Hour), t.between(time.Hour, 16*time.Hour), t.between(2*day, 3*day))
	rollback := t.chance(0.6)
	t.run(reaction, !rollback && t.stable == version)
	switch {
	case rollback && t.chance(0.2):
		return previous // gate can check the rollback
	case rollback && t.kind == argo && t.stable != version:
		t.note("abort")
		t.abort()
	case rollback:
		t.start(previous)
		t.complete()
	}
	if rollback {
		t.run(t.between(10*time.Minute, 5*day), true)
	}
	switch p := t.random.Float64(); {
	case p < 0.3: // the fix does not work
		return t.newVersion(t.bugs[version]...)
	case p < 0.6 && rollback:
		t.bugs[version][i].repaired = p < 0.5
		return version
	}
	return t.release()
}

// run lets the pods run. inUse is true if they have one version, which will not be rolled back.
func (t *team) run(d time.Duration, inUse bool) {
	t.note("run for %v, stable %s", d, t.stable)
	begin := t.now
	end := begin.Add(d)
	for i := range t.pods {
		for t.now = begin; t.now.Before(end); {
			evicted := t.after(t.now, t.podLife)
			if evicted.After(end) {
				t.crash(t.pods[i], end)
				break
			}
			t.crash(t.pods[i], evicted)
			t.now = evicted
			t.pods[i] = t.newPod(t.pods[i].version)
		}
	}
	t.now = end
	if inUse {
		t.inUse[t.stable] += d
		for _, b := range t.bugs[t.stable] {
			b.inUse += d
		}
	}
}

// crash lets a pod crash from now until end.
func (t *team) crash(p *pod, end time.Time) {
	for _, b := range t.bugs[p.version] {
		next := func(from time.Time) time.Time { return t.after(from, b.mean) }
		if b.loops() { // the back-off of the kubelet
			p.looping = true
			next = func(from time.Time) time.Time {
				return from.Add(min(from.Sub(p.started)+10*time.Second, 5*time.Minute))
			}
		}
		at := next(t.now)
		if p.started.Equal(t.now) && t.chance(b.atStart) {
			at = t.now.Add(5 * time.Second)
		}
		for ; at.Before(end) && !b.repaired; at = next(at) {
			t.crashes = append(t.crashes, event{p, b, at})
			p.failures++
			if at.After(p.crashed) {
				p.crashed = at
			}
		}
	}
}

func (t *team) note(format string, args ...any) {
	t.log = append(t.log, t.now.Sub(t.created).String()+": "+fmt.Sprintf(format, args...))
}
