// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"example.io/coredump/pkg/crash/crashversion"
)

// score counts claims.
type score struct{ right, later, wrong, missing int }

// add compares the version in a claim with the true one, which is -1 if there is none.
func (s *score) add(claim string, truth int) {
	switch {
	case claim == "" && truth >= 0:
		s.missing++
	case claim == "":
	case truth >= 0 && claim == revisionOf(truth):
		s.right++
	case truth >= 0 && claim > revisionOf(truth):
		s.later++
	default:
		s.wrong++
	}
}

func (s *score) percent(n int) int { return 100 * n / max(1, s.right+s.later+s.wrong) }

func (s *score) String() string {
	return fmt.Sprintf("%d claims: right %d %%, a later version %d %%, wrong %d %%; %d more were possible",
		s.right+s.later+s.wrong, s.percent(s.right), s.percent(s.later), s.percent(s.wrong), s.missing)
}

func TestClaimsAreRight(t *testing.T) {
	const minimum = 90 // percent
	for _, c := range []struct {
		name             string
		canary, rollback float64
		unit, observed   time.Duration
		histories, least int // least is the number of claims of each kind that must be right
	}{
		{"rolling updates", 0, 0, day, 90 * day, 150, 15},
		{"canaries", 1, 0, day, 90 * day, 150, 15},
		{"canaries and rollbacks", 0.5, 0.3, day, 90 * day, 150, 15},
		{"first week", 0.5, 0.3, day / 4, 7 * day, 400, 15},
		{"first day", 0, 0.3, time.Hour, day, 400, 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			r := rand.New(rand.NewPCG(1, 2))
			var claims [4]score
			for range c.histories {
				s := newSimulation(r, c.unit, c.observed)
				s.deploy(c.canary, c.rollback)
				groups := s.crashAll()
				if groups[0] == nil {
					continue
				}
				for i, rollouts := range [][]crashversion.Version{nil, s.rollouts()} {
					UpdateClaims(groups, rollouts, s.observed, s.now)
					claims[2*i].add(groups[0].Status.NewIn, s.introduced(groups[0]))
					claims[2*i+1].add(groups[0].Status.EndedWith, s.repaired())
				}
			}
			for i, name := range []string{"new in", "ended with", "new in, with rollouts", "ended with, with rollouts"} {
				t.Logf("%s: %v", name, &claims[i])
				if claims[i].right < c.least || claims[i].percent(claims[i].right) < minimum {
					t.Errorf("%s: got %v; want at least %d %% right", name, &claims[i], minimum)
				}
			}
		})
	}
}

// Claims are rare on the first day, so the state of a group depends on facts.
func TestStatesOfTheFirstDayAreRight(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	var right, wrong int
	for range 800 {
		s := newSimulation(r, time.Hour, day)
		s.deploy(0, 0.7)
		groups := s.crashAll()
		if groups[0] == nil {
			continue
		}
		UpdateClaims(groups, s.rollouts(), s.observed, s.now)
		a := Assess(groups[0], s.now)
		if a.State == Continuing {
			t.Fatalf("got the label %q, want a group of the first day to be new or ended", a.Label)
		}
		if repaired := s.repaired() >= 0; repaired && a.Active {
			t.Fatalf("got an active group with the label %q, but its bug is repaired", a.Label)
		} else if repaired && a.State == Ended {
			right++
		} else if a.State == Ended {
			wrong++
		}
	}
	t.Logf("ended: %d right, %d wrong", right, wrong)
	if right < 15 || wrong > right/9 {
		t.Errorf("%d repaired bugs and %d others have ended; want at least 15, and at most 10 %% wrong", right, wrong)
	}
}
