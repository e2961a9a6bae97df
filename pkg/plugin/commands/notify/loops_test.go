// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/test/chat"
)

var services = []string{"cart", "checkout", "mail", "pay", "stock"}

// webs returns the names of n workloads.
func webs(n int) (names []string) {
	for i := range n {
		names = append(names, fmt.Sprint("web", i))
	}
	return names
}

// expectNoBlame is like expect for one message, which must not blame a version or advise a
// rollback. It can mention a change as a fact.
func (s *shop) expectNoBlame(text string) {
	s.Helper()
	s.notify()
	got := fmt.Sprint(s.messages)
	if strings.Contains(got, "undo") || strings.Contains(got, ", since ") {
		s.Errorf("a message blames the rollout: %s", got)
	}
	s.expect(text)
}

func TestOutageIsNotBlamedOnARollout(t *testing.T) {
	for healthy, want := range map[time.Duration]string{
		2 * time.Minute: "2 minutes", 10 * time.Minute: "10 minutes", 6 * time.Hour: "6 hours", 23 * time.Hour: "23 hours", 5 * day: "5 days",
	} {
		s := newShop(t)
		s.rollOut("1.1.0")
		s.loop(healthy, 8, "checkout")
		if strings.Contains(fmt.Sprint(s.messages), " ago: image 1.0.0 → 1.1.0") != (healthy < day) {
			t.Errorf("after %s, the messages are %q, want the change only on its first day", healthy, s.messages)
		}
		s.expectNoBlame("Crash loop in shop/checkout: exit code 3|1.1.0 had run for " + want + " before")
	}
}

func TestLateBugWithAStackShowsTheChangeAndNoRollback(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	s.wait(6 * time.Hour)
	s.crash("connect", 6, 10*time.Second)
	if s.notify(); strings.Contains(fmt.Sprint(s.messages), "undo") {
		t.Errorf("a message advises a rollback: %q", s.messages)
	}
	s.expect("New crash|Changed: image 1.0.0 → 1.1.0|1.1.0 had run for 6 hours before")
}

func TestEachOutageIsReportedOnce(t *testing.T) {
	for _, quiet := range []time.Duration{20 * time.Minute, 3 * time.Hour, day, 3 * day, 9 * day} {
		s := newShop(t)
		s.loop(time.Hour, 14, "checkout")
		s.expectNoBlame("Crash loop")
		s.loop(quiet, 30, "checkout")
		s.expectNoBlame("Crash loop")
	}
}

func TestSecondOutageInTheSameQuarterIsReported(t *testing.T) {
	s := newShop(t)
	s.wait(s.now().Truncate(time.Hour).Add(time.Hour).Sub(s.now().Time))
	for range 2 {
		s.loop(2*time.Minute, 3, "checkout")
		s.expectNoBlame("Crash loop")
	}
}

func TestSingleExitIsMarkedAndDoesNotExcuseTheNextVersion(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	s.exit(0, time.Second, "checkout")
	s.expect()
	if got := s.notifier.alerts(); len(got) != 1 || got[0].Labels[plainLabel] != "true" || strings.Contains(fmt.Sprint(got), "undo") {
		t.Errorf("the alerts are %v, want one for a plain exit, without a rollback", got)
	}
	s.wait(time.Minute)
	s.update("1.2.0")
	s.loop(time.Second, 3, "checkout")
	s.expect("Crash loop|since 1.2.0|image 1.1.0 → 1.2.0|--to-revision=2")
}

func TestExitAtTheStartDoesNotBeginALaterOutage(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	s.exit(0, time.Second, "checkout")
	s.loop(3*time.Minute, 3, "checkout")
	s.expectNoBlame("1.1.0 had run for 3 minutes before")
}

func TestRolloutDuringAnOutageIsNotBlamed(t *testing.T) {
	s := newShop(t)
	s.loop(time.Hour, 8, "checkout")
	s.expectNoBlame("Crash loop")
	s.update("1.1.0")
	s.loop(time.Second, 3, "checkout")
	s.expectNoBlame("Crash loop|1.0.0 had run for 40 days before")
}

func TestFailedRepairAfterARollbackIsReportedWithItsOwnVersion(t *testing.T) {
	for _, pause := range []time.Duration{30 * time.Second, 5 * time.Minute, 12 * time.Minute} {
		s := newShop(t)
		s.wait(s.now().Truncate(time.Hour).Add(time.Hour).Sub(s.now().Time))
		s.update("1.1.0")
		s.loop(time.Second, 3, "checkout")
		s.expect("since 1.1.0")
		s.rollOut("1.0.0")
		s.wait(pause)
		s.update("1.2.0")
		s.loop(time.Second, 3, "checkout")
		if len(s.messages) != 1 || !strings.Contains(s.messages[0], "image 1.0.0 → 1.2.0") || !strings.Contains(s.messages[0], "=3\n") {
			t.Errorf("after %s, the messages are %q, want one that returns from 1.2.0 to revision 3", pause, s.messages)
		}
	}
}

func TestNewReplicaKeepsTheAlertOfABadVersionAfterTheNextRollout(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	s.crash("total", 6, 2*time.Second)
	s.expect("New crash")
	s.rollOut("1.1.1")
	s.Locked(func() {
		s.Sets[0].Status = appsv1.ReplicaSetStatus{Replicas: 2, AvailableReplicas: 2}
	})
	s.crash("total", 2, 2*time.Second)
	s.expect()
}

func TestNoRollbackToAVersionThatHasJustFailedTwice(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	s.loop(15*time.Second, 1, "checkout")
	s.wait(10 * time.Second)
	s.rollOut("1.2.0")
	s.loop(15*time.Second, 3, "checkout")
	if got := fmt.Sprint(s.messages); !strings.Contains(got, "1.1.0 have failed repeatedly too") || strings.Contains(got, "undo") {
		t.Errorf("the messages are %s, want no rollback to 1.1.0", got)
	}
}

func TestNoRollbackToAVersionWithTheSameLoopBeforeAPause(t *testing.T) {
	for _, pause := range []time.Duration{20 * time.Minute, 12 * time.Hour} {
		s := newShop(t)
		s.rollOut("1.1.0")
		s.loop(time.Second, 8, "checkout")
		s.wait(pause) // without pods
		s.messages = nil
		s.rollOut("1.2.0")
		s.loop(time.Second, 3, "checkout")
		if got := fmt.Sprint(s.messages); !strings.Contains(got, "1.1.0 have failed repeatedly too") || strings.Contains(got, "undo") {
			t.Errorf("after a pause of %v, the messages are %s, want no rollback to 1.1.0", pause, got)
		}
	}
}

func TestLoopIsReportedMinutesAfterTheFirstCrashOfItsGroup(t *testing.T) {
	s := newShop(t)
	s.crash("total", 1, time.Minute)
	s.expect("New crash")
	s.wait(10 * time.Minute)
	s.crash("total", 6, 5*time.Second)
	s.expect("Crash loop")
}

func TestUsualCrashesAreSilentUnlessTheyLoopSuddenly(t *testing.T) {
	s := newShop(t)
	s.crash("total", 10*24, time.Hour)
	s.crash("total", 12, 2*time.Minute)
	s.expect()
	s.wait(time.Hour)
	s.crash("total", 6, 5*time.Second)
	s.expect("Crash loop")
}

func TestLoopThatIsOlderThanTheRecordsIsNoLoopEvent(t *testing.T) {
	s := newShop(t)
	s.observed = 0
	s.exit(0, time.Second, "checkout")
	for range 6 {
		s.exit(5*time.Minute, time.Second, "checkout")
	}
	s.expect("Possibly new crash")
}

func TestOutageWithMoreRecordsThanAHistoryIsReportedOnce(t *testing.T) {
	s := newShop(t)
	s.crash("total", 3, day)
	s.crash("total", 600, 100*time.Millisecond)
	s.expect("Crash loop")
	s.crash("total", 600, 2*time.Second)
	if s.notify(); len(s.messages) > 0 {
		t.Errorf("the same outage has the further messages %q, want none", s.messages)
	}
}

func TestSecondOutageAboveTheLimitGetsASummary(t *testing.T) {
	s := newShop(t)
	many := webs(12)
	s.loop(time.Hour, 2, many...)
	s.expect(append(slices.Repeat([]string{"Crash loop"}, 10), "Many crashes")...)
	s.loop(20*time.Minute, 2, many...)
	s.expect("Many crashes")
}

func TestLogLineNeedsTheFlagAndTheRole(t *testing.T) {
	for _, c := range []struct{ flag, role bool }{{true, true}, {true, false}, {false, true}} {
		s := newShop(t)
		s.logLine = "postgres://shop:hunter2@db: <!channel> \x1b[31m" + strings.Repeat("é", 300) + ": refused"
		s.notifier.logLines = c.flag
		s.Denied["get podcrashes/log"] = !c.role
		s.exit(0, time.Second, "checkout")
		s.notify()
		got := s.notifier.alerts()[0].Annotations["log"]
		safe := strings.HasPrefix(got, "postgres: //shop:***＠db: ‹!channel› é") && utf8.RuneCountInString(got) <= 200
		if want := c.flag && c.role; want != safe || want != strings.HasSuffix(got, "é: refused") || want == (got == "") {
			t.Errorf("with %+v, the line is %q, want 200 escaped characters from its ends only with both", c, got)
		}
		if requests := fmt.Sprint(s.Requests); strings.Contains(requests, "/pods/") || strings.Contains(requests, "/coredumps") {
			t.Errorf("notify has sent the requests %s, want none for pods or dumps", requests)
		}
	}
}

func TestOnlyExitsWithoutStackSignalAndOOMKillArePlain(t *testing.T) {
	for name, c := range map[string]struct {
		death clustertest.Death
		owner string
		want  string
	}{
		"exit code": {clustertest.ExitCode, "StatefulSet", "true"},
		"Job":       {clustertest.ExitCode, "Job", ""},
		"stack":     {clustertest.KeyError, "StatefulSet", ""},
		"OOM kill":  {clustertest.OOMKill, "StatefulSet", ""},
		"signal":    {clustertest.Death{Code: 139, Reason: "Error"}, "StatefulSet", ""},
	} {
		s := newShop(t)
		s.Locked(func() {
			crash := s.record("pay", 0)
			crash.Spec.Owner = &v1alpha1.OwnerReference{Kind: c.owner, Name: "pay"}
			s.Crashes = append(s.Crashes, *c.death.Record(&crash))
			s.count()
		})
		s.notify()
		if got := s.notifier.alerts(); len(got) != 1 || got[0].Labels[plainLabel] != c.want {
			t.Errorf("%s: the alerts are %v, want one with %s=%q", name, got, plainLabel, c.want)
		}
	}
}

// Alertmanager ends alerts by its own clock, so the clock of notify begins at its next midnight.
func TestChatGetsOneMessageForEachOutageAndBadRollout(t *testing.T) {
	c := chat.Start(t, "../../../../artifacts/examples/alertmanager.yaml", "group_wait: 30s", "group_wait: 1s")
	s := newShop(t)
	s.Elapsed = time.Now().Truncate(day).Add(day).Sub(clustertest.Now)
	s.notifier.logLines = true
	s.notifier.labels = nil
	s.logLine = "cannot connect to database"
	send := func() { s.notifier.sender(c.Alertmanager + "/notify")(t.Context()) }
	await := func(n int) string {
		send()
		c.AwaitMessages(t, n)
		return c.With("")[n-1]
	}

	s.rollOut("1.1.0")
	s.exit(0, time.Second, "checkout")
	s.notify()
	send()
	s.loop(10*time.Minute, 3, services...)
	want := "#shop Crashes in shop\n```"
	for _, name := range services {
		want += "TIME: Crash loop in shop/" + name + ": exit code 3\n  log: cannot connect to database\n"
	}
	want += "kubectl coredump info -n shop``` "
	sorted := func(text string) []string {
		text = regexp.MustCompile(`\w{3} \d+ \d\d:\d\d UTC`).ReplaceAllString(text, "TIME")
		return slices.Sorted(strings.Lines(strings.ReplaceAll(text, "```", "\n")))
	}
	if got := await(1); !slices.Equal(sorted(got), sorted(want)) {
		t.Errorf("the message for the outage is\n%s\nwant\n%s", got, want)
	}
	s.loop(20*time.Minute, 3, services...)
	if got := await(2); !slices.Equal(sorted(got), sorted(want)) {
		t.Errorf("the message for the second outage is\n%s\nwant\n%s", got, want)
	}

	s.wait(time.Hour)
	s.update("1.2.0")
	s.loop(time.Second, 3, "checkout")
	got := await(3)
	for _, want := range []string{"Crash loop in shop/checkout", "log: cannot", "image 1.1.0 → 1.2.0", "--to-revision=2\n"} {
		if !strings.Contains(got, want) || len(c.With("")) != 3 {
			t.Errorf("the messages are %q, want three, the last one with %q", c.With(""), want)
		}
	}
}

func TestErrorDuringAStopIsNotReported(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	die := func(duringStop bool) {
		s.Lock()
		defer s.Unlock()
		s.wait(time.Minute)
		c := s.record("checkout", 0)
		death := clustertest.KeyError
		death.DuringStop = duringStop
		death.Record(&c).Spec.Process.Exit.RecordedSince = new(metav1.NewTime(clustertest.Now.Add(-s.observed)))
		s.Crashes = append(s.Crashes, c)
		s.count()
	}
	for range 3 {
		die(true)
		s.expect()
	}
	die(false)
	s.expect("New crash")
}

func TestTimeWithoutANodeDoesNotExcuseAVersion(t *testing.T) {
	for _, oldPodsServe := range []bool{true, false} {
		s := newShop(t)
		if oldPodsServe {
			s.update("1.1.0")
		} else {
			s.rollOut("1.1.0")
		}
		s.wait(6 * time.Minute)
		s.podStart = s.now()
		s.loop(time.Second, 4, "checkout")
		if oldPodsServe {
			s.expect("since 1.1.0|image 1.0.0 → 1.1.0|--to-revision=1")
		} else { // other new pods have replaced them, and so have worked
			s.expectNoBlame("minutes ago: image 1.0.0 → 1.1.0")
		}
	}
}

func TestNightlyOutageIsReportedEachNight(t *testing.T) {
	exits := newShop(t)
	cores := newShop(t) // their records lack the duration of the run
	cores.crash("connect", 1, time.Minute)
	for range 4 {
		exits.slowLoop(23*time.Hour+30*time.Minute, 20*time.Second, 10, "checkout")
		exits.expectNoBlame("Crash loop")
		cores.wait(day)
		cores.crash("connect", 12, 20*time.Second)
		cores.expectNoBlame("Crash loop")
	}
}

func TestBadRolloutAfterALargeOutageHasItsOwnMessage(t *testing.T) {
	s := newShop(t)
	s.loop(time.Hour, 2, webs(maxEvents)...)
	s.expect(slices.Repeat([]string{"Crash loop"}, maxEvents)...)
	s.wait(30 * time.Minute)
	s.update("1.1.0")
	s.loop(time.Second, 3, "checkout")
	s.expect("image 1.0.0 → 1.1.0|--to-revision=1")
	for i := range 2 * maxEvents {
		s.crash(fmt.Sprintf("bug_%c", 'a'+i), 1, time.Second)
	}
	s.expect(append([]string{"Many crashes"}, slices.Repeat([]string{"New crash"}, maxEvents-1)...)...)
}

func TestRestartDuringALargeOutageAddsNoMessage(t *testing.T) {
	s := newShop(t)
	s.crash("total", 3, day)
	s.crash("total", 600, 100*time.Millisecond)
	s.expect("Crash loop")
	s.crash("total", 600, 3*time.Second)
	s.expect()
}

func TestChatGetsTheRestOfAnOutageAfterTheGroupInterval(t *testing.T) {
	c := chat.Start(t, "../../../../artifacts/examples/alertmanager.yaml",
		"group_wait: 30s", "group_wait: 0s", "group_interval: 2m", "group_interval: 2s")
	s := newShop(t)
	s.Elapsed = time.Now().Truncate(day).Add(day).Sub(clustertest.Now)
	for _, failing := range [][]string{services[:1], services[1:4]} {
		s.loop(time.Minute, 2, failing...)
		s.notifier.sender(c.Alertmanager + "/notify")(t.Context())
		for _, name := range failing {
			c.Await(t, "shop/"+name)
		}
	}
	if all := c.With(""); len(all) > 3 || !slices.Equal(all, c.With("\nkubectl coredump info -n shop```")) {
		t.Errorf("the messages are %q, want at most three that end with the command for the namespace", all)
	}
}

func TestOutageAfterAHarmlessRolloutNamesEachClientAndNoRollback(t *testing.T) {
	s := newShop(t)
	s.rollOut("1.1.0")
	for range 2 {
		s.loop(10*time.Minute, 5, services...)
		if got := fmt.Sprint(s.messages); strings.Contains(got, "undo") {
			t.Errorf("a message advises a rollback: %s", got)
		}
		s.expect(services...)
	}
}

func TestMessageSaysHowToReturnFromABadVersion(t *testing.T) {
	label := func(key string) func(*shop) { return func(s *shop) { s.Deployment.Labels[key] = "shop" } }
	for name, c := range map[string]struct {
		before func(*shop)
		want   string
	}{
		"variable after a harmless exit": {func(s *shop) {
			s.rollOut("1.1.0")
			s.exit(0, time.Second, "checkout")
			s.expect()
			s.wait(time.Minute)
			s.Locked(func() { s.Deployment.Spec.Template.Spec.Containers[0].Env = []corev1.EnvVar{{Name: "DB"}} })
		}, "env DB added|undo|--to-revision=2"},
		"after a missing tag": {func(s *shop) {
			s.update("1.1.O")
			s.wait(5 * time.Minute)
		}, "image 1.0.0 → 2.0.0|undo|--to-revision=1"},
		"Helm with an unchanged appVersion": {func(s *shop) {
			s.Deployment.Annotations = map[string]string{"meta.helm.sh/release-name": "mail"}
			s.Deployment.Spec.Template.Labels["app.kubernetes.io/version"] = "1.16.0"
			s.Sets[0].Spec.Template.Labels["app.kubernetes.io/version"] = "1.16.0"
		}, "helm history mail -n shop"},
		"Argo CD":      {label("argocd.argoproj.io/instance"), "revert the change in Git, from which Argo CD"},
		"unknown tool": {label("app.kubernetes.io/instance"), "A tool may manage|1.0.0 (revision 1)"},
	} {
		for strategy, roll := range map[string]func(*shop, string){"old pods survive": (*shop).update, "no probe": (*shop).rollOut} {
			t.Run(name+", "+strategy, func(t *testing.T) {
				s := newShop(t)
				c.before(s)
				roll(s, "2.0.0")
				s.loop(time.Second, 3, "checkout")
				if got := fmt.Sprint(s.messages); strings.Contains(got, "undo") && !strings.Contains(c.want, "undo") {
					t.Errorf("a message advises a command that the tool reverts: %s", got)
				}
				s.expect("Crash loop|since 2.0.0,|" + c.want)
			})
		}
	}
}

// A broken ConfigMap or Secret lets a pod fail from its start, as a bad version does.
func TestPodThatStartsWithABrokenSettingGetsNoRollbackOfTheImage(t *testing.T) {
	for want, replace := range map[string]func(*shop){
		"1.1.0 was rolled out 10 minutes before": func(*shop) {},
		"a Secret, a ConfigMap": func(s *shop) {
			s.Deployment.Spec.Template.Annotations = map[string]string{"kubectl.kubernetes.io/restartedAt": "now"}
			s.version = "restarted"
			s.Begin(s.version, "1.1.0", -s.Elapsed)
		},
	} {
		s := newShop(t)
		s.rollOut("1.1.0")
		s.wait(10 * time.Minute)
		replace(s)
		s.podStart = s.now()
		s.loop(time.Second, 3, "checkout")
		if got := fmt.Sprint(s.messages); strings.Contains(got, "undo") {
			t.Errorf("a message advises a rollback: %s", got)
		}
		s.expect(want)
	}
}
