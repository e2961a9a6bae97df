// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
)

// usualProbe has the defaults of Kubernetes. Its window lasts 31 seconds.
var usualProbe = corev1.Probe{PeriodSeconds: 10, TimeoutSeconds: 1, FailureThreshold: 3}

// expectLines fails unless the last output has texts, in their order.
func (l doubleLoop) expectLines(texts ...string) {
	l.Helper()
	rest := l.Out.String()
	for _, text := range texts {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			l.Fatalf("the output lacks %q at its place:\n%s", text, &l.Out)
		}
	}
}

// expectNone fails if the last output has one of the texts.
func (l doubleLoop) expectNone(texts ...string) {
	l.Helper()
	for _, text := range texts {
		if strings.Contains(l.Out.String(), text) {
			l.Errorf("the output must not have %q:\n%s", text, &l.Out)
		}
	}
}

func TestTimelineHasTheErrorBehindAProbeBesideAHarmlessCore(t *testing.T) {
	l, _ := randomRun{core: 12, errorLine: 100, stop: 119, probe: usualProbe, records: "all"}.play(t)
	core := l.Crashes[0].Name
	l.Run("info", cart)
	l.expectLines(cart+": "+probeTitle, "\nThe run, from its start\n  0:12  A child process also crashed: "+childTitle, "(record "+core+")\n",
		"  1:40  log: "+redisError+"\n  1:59  kubelet: "+probeOutput+"\n  2:00  exit code 0\n")
	l.expectNone("Stack of", "debug ", "other crash group", "also crashed 1")
	l.Run("info")
	l.expectLines(cart+": "+probeTitle, "log, 19 seconds before the kill: "+redisError, "also crashed, 108 seconds before the exit")
	for _, name := range []string{cart, core} {
		l.Expect(0, []string{redisError}, "logs", name)
	}
	l.Run("info", core)
	l.expectLines(cart+": "+childTitle, "0:12  crash: "+childTitle, redisError, "Stack of", "End of the log", "handled order")

	l.Run("info", cart, "--facts")
	var got struct {
		Facts struct {
			Timeline []struct{ Kind, Offset string }
		}
	}
	if err := json.Unmarshal(l.Out.Bytes(), &got); err != nil {
		t.Fatal(err)
	}
	want := []struct{ Kind, Offset string }{{"core", "0:12"}, {"error", "1:40"}, {"stop", "1:59"}, {"end", "2:00"}}
	if !slices.Equal(got.Facts.Timeline, want) {
		t.Errorf("the facts have the timeline %v, want %v", got.Facts.Timeline, want)
	}
}

func TestTimelineShowsNoLogToAUserWhoMayNotReadIt(t *testing.T) {
	l, _ := randomRun{core: 110, errorLine: 100, stop: 119, probe: usualProbe, records: "only"}.play(t)
	clear(l.Logs)
	l.Events = nil
	for _, command := range []string{"info", "info --facts", "report --with-log -o markdown"} {
		l.Run(append(strings.Fields(command), cart)...)
		l.expectLines("1:50", childTitle, "1:59", "kubelet: "+probeTitle)
		l.expectNone(password)
	}
}

func TestCoreAfterTheStopHasTheTitleAfterItsProbe(t *testing.T) {
	once := usualProbe
	once.FailureThreshold = 1
	for name, c := range map[string]struct {
		randomRun
		title string
	}{
		"child":                          {randomRun{core: 100, stop: 90, code: 137, probe: usualProbe}, afterProbe},
		"fatal exit code":                {randomRun{core: 120, stop: 119, code: 139, probe: usualProbe}, afterProbe},
		"fatal exit code, late":          {randomRun{core: 120, stop: 119, code: 139, probe: usualProbe, last: 9}, afterProbe},
		"second of the kill":             {randomRun{core: 120, stop: 120, code: 139, probe: usualProbe}, afterProbe},
		"second of the kill, late":       {randomRun{core: 120, stop: 120, probe: usualProbe, last: 9}, afterProbe},
		"second of the only failure":     {randomRun{core: 120, stop: 120, code: 139, probe: once}, ""},
		"dump that began before the end": {randomRun{core: 118, stop: 119, code: 137, probe: usualProbe}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			c.records = "all"
			l, _ := c.play(t)
			for _, args := range [][]string{{"info"}, {"info", cart}} {
				l.Expect(0, []string{cart + ": " + c.title + childTitle}, args...)
				if c.title != "" {
					l.expectNone("after the crash")
				}
			}
			l.expectLines(probeOutput, "Stack of the crashing thread")
			core := &l.Crashes[0]
			for _, name := range []string{core.Name, "group/" + crashgroup.Name(core)} {
				l.Expect(0, []string{cart + ": " + childTitle, probeOutput}, "info", name)
			}
		})
	}
}

func TestFatalExitNamesItsProbeWhileTheEventsExist(t *testing.T) {
	l, hasExit := randomRun{core: 120, stop: 119, code: 139, probe: usualProbe, records: "only"}.play(t)
	if hasExit {
		t.Error("the exit has a record, want only that of its core")
	}
	l.Run("info", cart)
	l.expectLines(cart+": "+afterProbe+childTitle, "\nThe run, in its order\n  kubelet: "+probeOutput+"\n  crash: "+childTitle)
	l.Events = nil
	l.Run("info", cart)
	l.expectNone("probe", "The run")
}

// The exit of the first run has no record yet, and a worker crashes early in the second one.
func TestCoreOfTheNextRunDoesNotFollowThePreviousStop(t *testing.T) {
	for _, source := range []string{"pod", "Events"} {
		r := randomRun{core: 5, stop: 119, probe: usualProbe, records: "none"}
		l, _ := r.play(t)
		l.cores(1, 1)
		started := metav1.NewTime(startOfRun(1))
		l.looping.Status.ContainerStatuses[0].State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: started}}
		if source == "Events" {
			l.Events[2].LastTimestamp = started
			clear(l.Pods)
		}
		for _, name := range []string{cart, l.Crashes[0].Name} {
			l.Expect(0, []string{childTitle}, "info", name)
			l.expectNone(afterProbe, "in its order", "The kubelet killed")
		}
	}
}

func TestTimelineOfAnEarlierRunNamesTheRecordsOfThatRun(t *testing.T) {
	l, _ := randomRun{core: 110, errorLine: 100, stop: 119, probe: usualProbe, last: 1, records: "only"}.play(t)
	l.Crashes[3].Status.Log = v1alpha1.LogSkipped
	l.Run("info", cart)
	l.expectLines("An earlier run, from its start", redisError, "exit code 0 (record "+l.Crashes[1].Name, "End of the log")
	l.expectNone("The log is missing")
}

func TestErrorBeforeTheFirstFailureComesFirstLateInALoop(t *testing.T) {
	for _, records := range []string{"all", "waiting", "only"} {
		l, _ := randomRun{trace: 90, stop: 119, code: 2, probe: usualProbe, last: 9, records: records}.play(t)
		questions := [][]string{{"info", cart}, {"report", cart, "-o", "markdown"}, {"info"}}
		if records == "only" {
			questions = questions[:2]
		}
		for _, args := range questions {
			l.Run(args...)
			l.expectLines(panicTitle + " (main.go:17), then " + probeTitle)
			l.expectNone(afterProbe)
		}
	}
}

// The kubelet names the probe only if it restarts the container.
func TestTimelineHasTheStopOfAContainerWithoutRestarts(t *testing.T) {
	r := randomRun{errorLine: 100, trace: 119, code: 2, probe: usualProbe, records: "all"}
	l, _ := r.play(t)
	r.stop = 119
	l.Events = r.events(l.looping, 0)
	l.Events[1].Message = "Stopping container app"
	l.Run("info", cart)
	l.expectLines(cart+": "+panicTitle, "1:40  log: "+redisError, "1:59  kubelet: "+probeOutput, "1:59  log: "+panicLine)
}

func TestUncaughtErrorBeforeAKillReplacesTheAdviceForAHang(t *testing.T) {
	for trace, advises := range map[int]bool{2: true, 100: false, 120: true} {
		l, _ := randomRun{trace: trace, stop: 119, code: 143, probe: usualProbe, records: "all"}.play(t)
		l.Expect(0, []string{cart + ": " + probeTitle, panicLine}, "info")
		l.Expect(0, []string{cart + ": " + probeTitle + ", 2 minutes", panicLine}, "info", cart)
		if got := strings.Contains(l.Out.String(), hangAdvice); got != advises {
			t.Errorf("with an error at second %d, info prints\n%swant advice for a hang: %t", trace, &l.Out, advises)
		}
	}
}

func TestTimelineSaysIfItsRunIsNotTheNewest(t *testing.T) {
	l, _ := randomRun{core: 12, stop: 119, probe: usualProbe, last: 1, records: "waiting"}.play(t)
	l.Expect(0, []string{"An earlier run, from its start"}, "info", cart)
	l.Expect(0, []string{"The run, from its start"}, "info", l.Crashes[1].Name)
}

func TestCrashDaysBeforeTheExitHasOneLineWithItsTime(t *testing.T) {
	const early = 3 * 24 * time.Hour
	l := newDoubleLoop(t, twoFailures{coreAt: 5, code: 1, log: scriptError})
	start := startOfRun(0).Add(-early)
	l.Crashes[0].Spec.Process.Time.Time = start.Add(5 * time.Second)
	l.Crashes[1].Spec.Process.Exit.StartTime.Time = start
	l.looping.Status.ContainerStatuses[0].LastTerminationState.Terminated.StartedAt.Time = start
	l.Run("info", cart)
	l.expectLines(cart+": exit code 1", "        0:05  A child process also crashed: "+childTitle, "  3d 0:02:00  exit code 1")
	l.Run("info")
	l.expectLines(cart+": exit code 1", "A child process also crashed, 3 days before the exit: "+childTitle)
}

func TestCaughtFaultQuotesTheLineWithItsSignal(t *testing.T) {
	const subject = "HEAD is now at 1a2b3c4 Fix parser: got SIGSEGV on empty input"
	l := newDoubleLoop(t, twoFailures{code: 2, log: subject + "\nFAIL: totals differ\nmake: *** [Makefile:2: check] Error 1"})
	for _, args := range [][]string{{"info"}, {"info", cart}} {
		l.Run(args...)
		l.expectLines("exit code 2 after SIGSEGV", "log: "+subject)
	}
}

func TestErrorsWithEqualTimesKeepTheOrderOfTheLog(t *testing.T) {
	const key, listener, health = "ERROR cannot read tls.key", "ERROR the listener has failed", "ERROR no health endpoint"
	log := strings.Join([]string{key, listener, key, stopPanic, health}, "\n")
	l := newDoubleLoop(t, twoFailures{code: 143, killed: true, log: log, logAt: 100})
	l.Run("info", cart)
	l.expectLines("1:40  log: "+key+" (2 times)\n", "1:40  log: "+listener, "1:40  log: "+panicLine, "1:40  log: "+health, "1:59  kubelet")
}

func TestKillsOfEarlierRunsAreQuotedWithTheirCountAndAge(t *testing.T) {
	const kills = "The kubelet has reported 6 kills of this container, the last 8 minutes ago: " + probeTitle + "."
	r := randomRun{trace: 119, stop: 119, code: 2, probe: usualProbe, last: 9, records: "none"}
	l, _ := r.play(t)
	for _, args := range [][]string{{"info"}, {"info", cart}} {
		l.Run(args...)
		l.expectLines(cart+": "+panicTitle, kills)
	}
	r.records = "all"
	for _, r.last = range []int{1, 9} {
		l, _ = r.play(t)
		for _, args := range [][]string{{"info"}, {"info", cart}} {
			l.Expect(0, []string{afterProbe + panicTitle}, args...)
			l.expectNone("has reported")
		}
	}
}

func TestOverviewShowsTheHangAlthoughASnapshotIsTheNewestRecord(t *testing.T) {
	const hang = "Deadlock in refresh_cache"
	for _, last := range []int{1, 9} {
		l, _ := randomRun{stop: 119, code: 1, probe: usualProbe, last: last, records: "all"}.play(t)
		l.looping.Annotations = map[string]string{coredump.SnapshotAnnotation: "app,unready"}
		crash.SetDetails(l.Crashes[last].Status.Summary, hang)
		l.add(last+1, last+1, time.Minute).Spec.Process.Snapshot = true
		l.Elapsed += 2 * time.Minute
		l.Expect(0, []string{cart + ": " + probeTitle + ": " + hang}, "info")
	}
}

func TestLabelsOfOneRunAgree(t *testing.T) {
	r := randomRun{errorLine: 100, stop: 119, code: 143, probe: usualProbe, last: 9, records: "all"}
	l, _ := r.play(t)
	text := l.ask(page, cart).text
	if !strings.Contains(text, "The run, from") || !strings.Contains(text, "from another run): ") || strings.Contains(text, "(earlier run)") {
		t.Errorf("the page is\n%s\nwant the kill of its run, with the message of another run", text)
	}

	l = newDoubleLoop(t, twoFailures{code: 143, killed: true, log: redisError})
	l.exits(1, 3)
	l.Crashes[1].Status.Log = v1alpha1.LogSkipped
	l.Run("info", cart)
	l.expectLines("The newest run, from its start", "End of the log of container app (similar crash)")
}
