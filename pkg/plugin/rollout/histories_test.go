// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// tell plays the steps of a history, after version 1.0 has worked for half an hour:
//
//	1.1       rolls out that version, or returns to it
//	1.1:A     the same for a new version with the bug A; for typo and slow, see release
//	+X        adds a variable to the current version
//	restart   restarts the current version
//	config    lets the versions before the current one fail in new pods
//	outage    lets all versions fail
//	prune     deletes the version before the current one
//	4m        waits
func tell(t *testing.T, kind, steps string) *story {
	s := &story{kind: kind, run: 2 * time.Second, limit: 10, now: begin, changes: map[string][]string{}}
	for step := range strings.FieldsSeq("1.0 30m " + steps) {
		next := &release{name: fmt.Sprint("h", len(s.all))}
		switch d, err := time.ParseDuration(step); {
		case err == nil:
			s.now = s.now.Add(d)
		case step == "config":
			s.poisoned, s.poisonedAt = len(s.all)-1, s.now
		case step == "outage":
			s.outage = s.now
		case step == "prune":
			s.rollouts[len(s.rollouts)-2].pruned = true
		case step == "restart":
			next.tag, next.bug, next.restart = s.current().tag, s.current().bug, "now"
			s.rollOut(next)
		case step[0] == '+':
			next.tag, next.bug, next.env = s.current().tag, s.current().bug, []string{step[1:]}
			s.rollOut(next)
		case step[0] == '1':
			if next.tag, next.bug, _ = strings.Cut(step, ":"); next.bug == "slow" {
				next.bug, next.slow = "", true
			}
			s.rollOut(cmp.Or(s.last(func(r *release) bool { return r.tag == next.tag }), next))
		default:
			t.Fatalf("unknown step %q", step)
		}
	}
	return s
}

// judgment returns the judgment of the group of a bug.
func (s *story) judgment(t *testing.T, bug string) Judgment {
	w, groups, history := s.read()
	i := slices.IndexFunc(groups, func(g *v1alpha1.CrashGroup) bool { return g.Status.Text == bug })
	if i < 0 {
		t.Fatalf("the history has no crash with the bug %s", bug)
	}
	return Assess(w, groups, history, s.now).Of(groups[i], s.now)
}

func TestChangeAndCommandUseTheLastVersionThatWorked(t *testing.T) {
	const anyChange = "*"
	// ControllerRevisions show neither their earlier numbers, nor whether their pods became ready.
	needReplicaSets := []string{
		"good version is pruned", "bug returns after its fix", "slow start, then a bug", "missing image",
	}
	for name, c := range map[string]struct{ steps, bug, changed, undo string }{
		"failed hotfix":              {"1.1:A 4m 1.2:B 4m", "B", "image 1.0 → 1.2", "1.0"},
		"variable before a loop":     {"1.1:A 20s +X 4m", "A", "image 1.0 → 1.1", "1.0"},
		"undo to a bad version":      {"1.1:A 4m 1.2:B 15m 1.1 4m", "A", "image 1.0 → 1.1", "1.0"},
		"undo after two bad ones":    {"1.1:A 4m 1.2:A 4m 1.0 4m", "A", "image 1.0 → 1.1", ""},
		"first crash of a retry":     {"1.1:A 4m 1.0 20m 1.2:B 4m 1.0 20m 1.1 8s", "A", "image 1.0 → 1.1", "1.0"},
		"good version fails now":     {"1.1:A config 4m 1.0 4m", "config", "", ""},
		"slow start, then an outage": {"1.1:slow 8m outage 4m", "outage", anyChange, ""},
		"good version is pruned":     {"1.1 20m 1.2:A prune 4m 1.0 4m", "A", "", ""},

		// Each of these refutes a simpler rule.
		"good version was withdrawn": {"1.1 20m 1.0 20m 1.2:A 4m", "A", "image 1.0 → 1.2", "1.0"},
		"bug returns after its fix":  {"1.1:A 4m 1.2 20m 1.3:A 4m", "A", "image 1.2 → 1.3", "1.2"},
		"rollouts during an outage":  {"outage 4m restart 4m 1.1 4m", "outage", anyChange, ""},
		"slow start, then a bug":     {"1.1:slow 20m 1.2:A 4m", "A", "image 1.1 → 1.2", "1.1"},
		"rollback has failed":        {"1.1:A config 4m 1.0 4m 1.2:B 15m 1.3:C 4m", "C", anyChange, ""},
		"missing image":              {"1.9:typo 4m 1.1:A 4m", "A", "image 1.0 → 1.1", "1.0"},
	} {
		for _, kind := range []string{"deployment", "statefulset"} {
			if kind == "statefulset" && slices.Contains(needReplicaSets, name) {
				continue
			}
			t.Run(name+"/"+kind, func(t *testing.T) {
				s := tell(t, kind, c.steps)
				j := s.judgment(t, c.bug)
				change := cmp.Or(j.Change, &v1alpha1.VersionChange{})
				undo := ""
				if n := int(change.UndoRevision); n > 0 {
					to := s.rollouts[n-1]
					if undo = to.tag; n != slices.Max(to.numbers) {
						t.Errorf("the command has the number %d, want the last one of %v", n, to.numbers)
					}
				}
				if undo != c.undo || c.changed != anyChange && change.Summary != c.changed {
					t.Errorf("%s: changed %q, return to %q (%s); want %q and %q",
						c.steps, change.Summary, undo, j.Advice, c.changed, c.undo)
				}
			})
		}
	}
}

func TestVersionThatFailsAfterARollbackHasWorkedBefore(t *testing.T) {
	j := tell(t, "deployment", "1.1:A config 4m 1.0 4m").judgment(t, "config")
	if j.Verdict == Blamed || !strings.HasPrefix(j.Advice, "This version has worked before") {
		t.Errorf("the judgment is %+v, want no blame for a version that has worked before", j)
	}
}

func TestTimeOfTheFirstRolloutIsOmittedForARenumberedVersion(t *testing.T) {
	j := tell(t, "deployment", "1.1:A 4m 1.0 20m 1.1 4m 1.0 4m").judgment(t, "A")
	if strings.Contains(j.Advice, "was rolled out") {
		t.Errorf("the advice is %q, but the crashes began with the second rollout", j.Advice)
	}
}

func TestNumbersOfATenantLimitTheWalk(t *testing.T) {
	s := tell(t, "statefulset", "1.1:A 4m 1.0 20m 1.1 4m")
	s.all[0].numbers[1], s.all[1].numbers[1] = 1<<62, 1<<62+1
	if j := s.judgment(t, "A"); j.Change == nil {
		t.Errorf("the judgment is %+v, want a change", j)
	}
}
