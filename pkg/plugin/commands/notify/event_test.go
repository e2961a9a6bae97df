// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/test/required"
)

func TestBadRolloutHasTheDocumentedMessage(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	s.crash("total", 2, 90*time.Second)
	s.notify()
	page, err := os.ReadFile("../../../../docs/notify.md")
	required.NoError(t, err)
	if len(s.messages) != 1 || !strings.Contains(string(page), "```\n"+s.messages[0]+"\n```") {
		t.Fatalf("the messages are %q, want that of docs/notify.md", s.messages)
	}
	want := map[string]string{
		"alertname": "CoredumpCrash", "severity": "warning", "cluster": "east", "namespace": "shop",
		"workload": "deployment/checkout", "group": s.Groups[0].Name, "example_com_team": "payments",
		"incident": "2026-11-21T04:15Z/checkout/1.1.0",
	}
	if got := s.notifier.alerts()[0].Labels; !maps.Equal(got, want) {
		t.Errorf("the labels are %v, want %v", got, want)
	}
}

// The loop begins late in the day, so the next days have many more crashes.
func TestSteadyLoopIsReportedOnceAndThenCostsNoRequest(t *testing.T) {
	s := newShop(t)
	s.wait(19 * time.Hour)
	s.rollOut("1.1.0")
	s.crash("total", 1, time.Minute)
	s.expect("New crash")
	s.crash("total", 6, 30*time.Minute)
	s.rollOut("1.1.1")
	s.crash("total", 1, time.Minute)
	s.expect()
	s.wait(window)
	s.Locked(func() { s.Requests = nil })
	for range 10 {
		s.due = new(metav1.NewTime(s.now().Add(12*time.Hour + 30*time.Minute)))
		s.crash("total", 24, 30*time.Minute)
		s.expect()
	}
	if len(s.Requests)+len(s.notifier.alerts()) > 0 {
		t.Errorf("an old loop has the requests %q and the alerts %v, want none", s.Requests, s.notifier.alerts())
	}
}

func TestKnownCrashIsReportedOnlyWhenItGetsWorse(t *testing.T) {
	s := newShop(t)
	s.crash("total", 20, day)
	s.rollOut("1.1.0")
	s.crash("total", 1, 3*time.Hour)
	s.expect()
	s.crash("total", 10, 20*time.Minute)
	s.expect("Crash gets worse in shop/checkout|13 crashes since yesterday, usually about 1")
	for range 8 {
		s.crash("total", 12, time.Hour)
		s.expect()
	}
}

func TestRolloutThatTurnsARecentCrashIntoALoopIsReportedOnce(t *testing.T) {
	for _, after := range []time.Duration{5 * time.Hour, 30 * time.Hour, 60 * time.Hour} {
		s := newShop(t)
		s.crash("total", 1, time.Minute)
		s.expect("New crash")
		s.wait(after)
		s.rollOut("1.1.0")
		s.crash("total", 9, 10*time.Second)
		if s.notify(); len(s.messages) == 0 {
			t.Errorf("after %s, the running process has no message, want one", after)
		}
		s.expect("Crash loop|image 1.0.0 → 1.1.0|--to-revision=1")
		s.crash("total", 1, 10*time.Second) // the group is worse now
		s.expect()
		for range 4 {
			s.crash("total", 200, 5*time.Minute)
			s.expect()
		}
	}
}

func TestRolloutThatMakesARecentCrashFrequentIsReportedAsWorse(t *testing.T) {
	s := newShop(t)
	s.crash("total", 1, time.Minute)
	s.expect("New crash")
	s.wait(5 * time.Hour)
	s.rollOut("1.1.0")
	s.crash("total", 10, 3*time.Minute) // five in each pod are no loop
	s.expect("Crash gets worse|image 1.0.0 → 1.1.0")
}

func TestCrashThatComesBackIsReportedOnce(t *testing.T) {
	for name, c := range map[string]struct {
		repair, relapse string
		after           time.Duration
		want            string
	}{
		"after a repair":   {"1.2.0", "1.3.0", 3 * day, "since 1.3.0|image 1.2.0 → 1.3.0|quiet for 3 days|--to-revision=3"},
		"after a rollback": {"1.0.0", "1.2.0", 3 * time.Hour, "since 1.2.0|image 1.0.0 → 1.2.0"},
		"second attempt":   {"1.0.0", "1.1.0", 3 * time.Hour, "since 1.1.0, rolled out 2 minutes ago|rolled out again"},
		"without rollout":  {"", "", 10 * day, "quiet for 9 days"},
	} {
		t.Run(name, func(t *testing.T) {
			s := newShop(t)
			s.rollOut("1.1.0")
			s.crash("total", 4, time.Minute)
			s.expect("New crash")
			if c.repair != "" {
				s.rollOut(c.repair)
			}
			s.expect()
			s.wait(c.after)
			if c.relapse != "" {
				s.rollOut(c.relapse)
			}
			s.crash("total", 2, time.Minute)
			s.expect("Crash is back in shop/checkout|" + c.want)
			for range 8 {
				s.crash("total", 30, 20*time.Minute)
				s.expect()
			}
		})
	}
}

// The controller notes progress whenever a pod of an unfinished rollout becomes ready again.
func TestSecondAttemptThatNeverFinishesIsReportedOnce(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	s.crash("total", 4, time.Minute)
	s.rollOut("1.0.0")
	s.wait(3 * time.Hour)
	s.rollOut("1.1.0")
	s.crash("total", 1, time.Minute)
	s.expect("Crash is back")
	s.crash("total", 14, 5*time.Minute)
	s.Locked(func() { s.Deployment.Status.Conditions[0].LastUpdateTime = s.now() })
	s.crash("total", 1, time.Minute)
	s.expect()
}

func TestUncertainCrashesOfAWorkloadShareOneMessageAnHour(t *testing.T) {
	s := newShop(t)
	s.observed = 2 * time.Hour
	s.crash("a", 1, time.Minute)
	s.crash("b", 1, time.Minute)
	s.expect("Possibly new crash| in a|uncertain|known only for 2 hours")
	s.crash("c", 1, 58*time.Minute)
	s.expect()
	s.crash("c", 1, 5*time.Minute)
	s.expect()
	s.crash("d", 1, time.Hour)
	s.expect("Possibly new crash| in d")
	s.crash("late", 1, -time.Minute)
	if s.notify(); len(s.messages) > 0 {
		t.Errorf("a late record causes the messages %q, want none", s.messages)
	}
}

func TestStrippedBuildsAreUncertain(t *testing.T) {
	s := newShop(t)
	s.crash("", 5, day)
	for _, version := range []string{"1.1.0", "1.2.0"} {
		s.rollOut(version)
		s.crash("", 1, time.Minute)
	}
	s.expect("Possibly new crash|since 1.1.0|uncertain")
}

func TestGroupOfAnUpgradeIsReportedOnlyIfItsPastIsUncertain(t *testing.T) {
	s := newShop(t)
	s.crash("total", 20, day)
	s.Locked(func() { s.Groups[0].CreationTimestamp = s.now() })
	s.expect()
	s.Locked(func() { s.Groups[0].Status.PastUncertain = true })
	s.restart() // a real group has this field from its first crash on
	s.expect("Possibly new crash|an earlier release")
}

func TestGroupThatContinuesANewOneIsNotReportedAgain(t *testing.T) {
	s := newShop(t)
	s.crash("total", 4, time.Minute)
	s.Locked(func() { s.Groups[0].CreationTimestamp = s.now() })
	s.expect()
}

func TestLoopOfARecreatedWorkloadIsNoSecondAttempt(t *testing.T) {
	s := newShop(t)
	s.crash("total", 60, 3*time.Minute)
	s.Locked(func() {
		s.Deployment.CreationTimestamp = s.now()
		s.Sets[0].CreationTimestamp = s.now()
	})
	s.crash("total", 3, time.Minute)
	s.crash("other", 1, time.Minute)
	s.expect("New crash| in other")
}

func TestManyGroupsGetOneSummary(t *testing.T) {
	s := newShop(t)
	for i := range 10 {
		s.crash(fmt.Sprintf("bug_%c", 'a'+i), 1, time.Second)
	}
	s.expect(slices.Repeat([]string{"New crash"}, 10)...)
	s.crash("eleventh", 1, time.Second)
	s.expect("Many crashes in shop: more than 10|info -n shop")
	for i := range 20 {
		s.crash(fmt.Sprintf("more_%c", 'a'+i), 1, 4*time.Minute)
		s.expect()
	}
	s.crash("later", 1, time.Hour)
	s.expect("New crash")
}

func TestNamesOfTenantsStayText(t *testing.T) {
	const evil = "<!channel> @here ``` [x](http://x) \x1b\n"
	s := newShop(t)
	s.crash("<!channel>", 1, time.Minute)
	s.Locked(func() {
		g := &s.Groups[0]
		g.Status.Reason = evil
		g.Spec.Workload = evil + "/" + evil
		g.Labels = map[string]string{"example.com/team": evil}
	})
	s.expect("‹!channel›")
	got := strings.Replace(fmt.Sprint(s.notifier.alerts()), "\nkubectl coredump info -n shop", "", 1)
	if strings.ContainsAny(got, "<>@`\x1b\n") || strings.Contains(got, "](") || strings.Contains(got, "://") {
		t.Errorf("the alert contains markup: %s", got)
	}
}

func TestPodsWithoutALastingNameCauseNoMessage(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	s.crash("total", 2, 90*time.Second)
	g := s.Groups[0]
	for workload, want := range map[string]bool{"pod/nightly": true, "pod/one-off-tasks": false} {
		g.Spec.Workload = workload
		if _, got := eventOf(&g, nil, nil, g.Status.LastTime.Time); got != want {
			t.Errorf("a new group of %s has an event: %t, want %t", workload, got, want)
		}
	}
}
