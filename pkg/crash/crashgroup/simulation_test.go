// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"fmt"
	"math"
	"math/rand/v2"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/util/duration"
)

// phase is a time in which the share of a new version is the same. The others have the old version.
type phase struct {
	start    time.Time
	old, new int
	share    float64
}

// simulation is the history of a workload with four bugs. The first one is under test.
type simulation struct {
	rand       *rand.Rand
	begin, now time.Time
	// observed is the time of the installation. Earlier crashes are not counted.
	observed time.Time
	// unit is a day, or less for a team that deploys often and has frequent crashes.
	unit      time.Duration
	phases    []phase
	versions  int
	withdrawn map[int]bool
	// The first bug exists in the versions from born until before fixed.
	born, fixed int
	all         Set
}

// newSimulation returns a history of 90 units, of which the last ones are observed.
func newSimulation(r *rand.Rand, unit, observed time.Duration) *simulation {
	begin := time.Date(2026, 9, 1, 0, 0, 0, 0, time.UTC)
	now := begin.Add(90 * unit)
	return &simulation{rand: r, begin: begin, now: now, observed: now.Add(-observed), unit: unit, withdrawn: map[int]bool{}}
}

// exp returns a random time. mean is that for a unit of a day.
func (s *simulation) exp(mean time.Duration) time.Duration {
	return time.Duration(s.rand.ExpFloat64() * float64(mean) * (float64(s.unit) / float64(day)))
}

// deploy makes up the phases. Canary rollouts and rollbacks have the given probabilities.
func (s *simulation) deploy(canary, rollback float64) {
	current := 0
	s.phases = []phase{{start: s.begin, share: 1}}
	s.versions = 1
	add := func(t time.Time, version int, share float64) {
		s.phases = append(s.phases, phase{t, current, version, share})
	}
	for t := s.begin.Add(2*time.Hour + s.exp(6*day)); t.Before(s.now); t = t.Add(2*time.Hour + s.exp(6*day)) {
		v := s.versions
		s.versions++
		if s.rand.Float64() < canary {
			add(t, v, 0.1)
			if t = t.Add(time.Hour + s.exp(12*time.Hour)); s.rand.IntN(5) == 0 {
				s.withdrawn[v] = true
				add(t, current, 1)
				continue
			}
		}
		add(t, v, 1)
		if s.rand.Float64() < rollback {
			t = t.Add(10*time.Minute + s.exp(6*time.Hour))
			s.withdrawn[v] = true
			add(t, current, 1)
			continue
		}
		current = v
	}
	for len(s.phases) > 1 && s.phases[len(s.phases)-1].start.After(s.now) {
		s.phases = s.phases[:len(s.phases)-1]
	}
	s.born = max(0, s.rand.IntN(s.versions+3)-3) // some bugs are older than the history
	s.fixed = s.versions
	if s.rand.IntN(2) == 0 && s.born+1 < s.versions {
		s.fixed = s.born + 1 + s.rand.IntN(s.versions-s.born-1)
	}
}

// at returns the version that a random pod has.
func (s *simulation) at(t time.Time) (version int, since time.Time) {
	i := len(s.phases) - 1
	for s.phases[i].start.After(t) {
		i--
	}
	p := s.phases[i]
	version = p.new
	if s.rand.Float64() >= p.share {
		version = p.old
	}
	for i > 0 && (s.phases[i-1].new == version || s.phases[i-1].old == version) {
		i--
	}
	return version, s.phases[i].start
}

func program(bug int) string { return "bug" + string(rune('a'+bug)) }

func revisionOf(version int) string { return fmt.Sprintf("v%03d", version) }

// crash lets a bug crash with a random rate: from 0.1 to 10 incidents a day, others to 3.
func (s *simulation) crash(bug int) {
	magnitude := 1.5
	if bug == 0 {
		magnitude = 2
	}
	rate := math.Pow(10, s.rand.Float64()*magnitude-1)
	for t := s.begin; ; {
		t = t.Add(s.exp(time.Duration(float64(day) / rate)))
		if !t.Before(s.now) {
			return
		}
		v, since := s.at(t)
		if t.Before(s.observed) || bug == 0 && (v < s.born || v >= s.fixed) {
			continue
		}
		c := &v1alpha1.PodCrash{}
		c.Name = fmt.Sprintf("checkout.app.%s-%010x", t.Format("20060102t150405z"), s.rand.Uint64()&(1<<40-1))
		c.Namespace = "shop"
		c.Labels = map[string]string{"controller-revision-hash": revisionOf(v)}
		c.Spec.Owner = &v1alpha1.OwnerReference{Kind: "StatefulSet", Name: "checkout"}
		c.Spec.Process.Executable = "/app/" + program(bug)
		c.Status.Summary = &v1alpha1.CrashSummary{Frames: []v1alpha1.CrashFrame{{Function: "parse", Module: c.Spec.Process.Executable}}}
		c.Spec.Process.Time = metav1.NewTime(t)
		started := duration.Later(since, t.Add(-s.exp(3*day))) // pods are also replaced without a rollout
		c.Spec.PodStartTime = &metav1.Time{Time: started}
		if s.rand.IntN(4) == 0 { // a crash loop
			r := &v1alpha1.CrashRepeats{}
			for range s.rand.IntN(40) {
				t = t.Add(5 * time.Minute)
				if now, _ := s.at(t); now != v || t.After(s.now) {
					break
				}
				r.Count++
				r.LastTime = metav1.NewTime(t)
				r.Times = append(r.Times, r.LastTime)
			}
			if r.Count > 0 {
				c.Status.Repeats = r
			}
		}
		s.all.Add(idOf(c.Name), c)
	}
}

// rollouts returns the last 11 versions, as the cluster knows them.
func (s *simulation) rollouts() (all []crashversion.Version) {
	started := map[int]time.Time{}
	numbers := map[int]int64{}
	var number int64
	for i, p := range s.phases {
		if _, known := started[p.new]; !known {
			started[p.new] = p.start
		}
		if i == 0 || p.new != s.phases[i-1].new {
			number++
			numbers[p.new] = number
		}
	}
	last := s.phases[len(s.phases)-1]
	for v := max(0, s.versions-11); v < s.versions; v++ {
		if start, ran := started[v]; ran {
			all = append(all, crashversion.Version{
				Revision: revisionOf(v), Created: start, Number: numbers[v], Running: v == last.new || v == last.old && last.share < 1,
			})
		}
	}
	return all
}

// repaired returns the version that ended the crashes, or -1.
func (s *simulation) repaired() int {
	repaired := -1
	has := func(v int) bool { return s.born <= v && v < s.fixed }
	for _, p := range s.phases {
		if has(p.new) || has(p.old) && p.share < 1 {
			repaired = -1
		} else if repaired < 0 {
			repaired = p.new
		}
	}
	return repaired
}

// crashAll lets all bugs crash, and returns their groups. The first one is under test, and nil if
// it never crashed.
func (s *simulation) crashAll() []*v1alpha1.CrashGroup {
	for bug := range 4 {
		s.crash(bug)
	}
	groups := make([]*v1alpha1.CrashGroup, 1)
	for _, g := range s.all.Groups() {
		if g.Spec.Program == program(0) {
			groups[0] = &g.CrashGroup
		} else {
			groups = append(groups, &g.CrashGroup)
		}
	}
	return groups
}

// introduced returns the version that introduced the bug, or -1 if it is older than the history. If
// that version was withdrawn before it crashed, this is the next one.
func (s *simulation) introduced(g *v1alpha1.CrashGroup) int {
	if s.born == 0 {
		return -1
	}
	v := s.born
	for s.withdrawn[v] && g.Status.Versions[0].Revision != revisionOf(v) {
		v++
	}
	return v
}
