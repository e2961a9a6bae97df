// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"cmp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/podstate"
)

const (
	probeTitle  = "liveness probe failed"
	probeOutput = "Liveness probe failed: timed out for " + password
	afterProbe  = probeTitle + ", then "
	noSetting   = "FATAL: DATABASE_URL is not set"
	stopPanic   = "panic: no queue\n\ngoroutine 1 [running]:\nmain.stop()\n\t/src/main.go:17 +0x1d"
	graceAdvice = "terminationGracePeriodSeconds"
	hangAdvice  = "If the program hangs"
)

// twoFailures describes a run of two minutes.
type twoFailures struct {
	// coreAt is the second in which a child has a null pointer, or 0. edit changes that record.
	coreAt int
	edit   func(*v1alpha1.PodCrash)
	// code, log and the flags describe the end.
	code int32
	log  string
	// logAt is the second in which the log is written, or 0 for that of the end.
	logAt                   int
	killed, oom, neverReady bool

	// title is the expected title, and other a text about the other failure.
	title, other string
	// advice is graceAdvice, hangAdvice or "".
	advice string
}

func entered(c *v1alpha1.PodCrash) {
	c.Spec.Process.Entered = true
	c.Spec.Process.Executable = "/usr/bin/client"
}

func quit(c *v1alpha1.PodCrash) { c.Spec.Process.Signal = 3 }

func cut(c *v1alpha1.PodCrash) {
	c.Spec.Process.DumpMilliseconds = 110_000
	c.Status.Core = v1alpha1.CoreStatus{State: v1alpha1.CoreStored, Message: "the dump ended early"}
}

// rows has the rows of "A run with two failures" in docs/reference/exits.md. In the runs with
// "wrong", the other failure is the true cause, so it must stay visible.
var rows = map[string]twoFailures{
	"1 OOM kill": {coreAt: 119, code: 137, oom: true, title: "out of memory", other: childTitle},
	"1 wrong: a crash reporter fills the memory": {coreAt: 112, code: 137, oom: true, title: "out of memory", other: childTitle},

	"2 probe":                             {coreAt: 118, edit: entered, code: 1, log: scriptError, title: "exit code 1", other: "A probe, hook or exec also crashed (client)"},
	"2 SIGQUIT":                           {coreAt: 120, edit: quit, code: 1, log: scriptError, title: "exit code 1", other: "A child process also crashed"},
	"2 the liveness command crashes":      {coreAt: 119, edit: entered, code: 143, killed: true, title: probeTitle, other: childTitle},
	"2 a hook crashes after the stop":     {coreAt: 120, edit: entered, code: 143, killed: true, title: probeTitle, other: childTitle, advice: hangAdvice},
	"2 wrong: a watchdog ends the server": {coreAt: 119, edit: quit, code: 1, log: scriptError, title: "exit code 1", other: childTitle},

	"3 cut core":        {coreAt: 5, edit: cut, code: 137, killed: true, title: childTitle, other: probeOutput, advice: graceAdvice},
	"3 without SIGKILL": {coreAt: 5, edit: cut, code: 143, killed: true, title: childTitle, other: probeOutput},
	"3 a server with a bad probe faults in its stop": {coreAt: 119, code: 137, killed: true, neverReady: true, title: afterProbe + childTitle, other: probeOutput},

	"4 helper": {coreAt: 117, code: 1, log: noSetting, title: "exit code 1: missing setting", other: "A child process also crashed"},
	"4 wrong: the helper should fetch the setting": {coreAt: 120, code: 1, log: noSetting, title: "exit code 1: missing setting", other: childTitle},

	"5 supervisor":                             {coreAt: 90, killed: true, title: childTitle, other: probeOutput},
	"5 the probe has passed since":             {coreAt: 87, code: 137, killed: true, title: probeTitle, other: childTitle, advice: hangAdvice},
	"5 wrong: a hang follows a harmless crash": {coreAt: 88, code: 137, killed: true, title: childTitle, other: probeOutput},

	"6 panic":                               {code: 2, log: stopPanic, killed: true, title: probeTitle + ", then Go panic in main.stop", other: "main.go:17"},
	"6 the panic is the cause of both":      {code: 2, log: stopPanic, logAt: 97, killed: true, title: "Go panic in main.stop", other: ", then " + probeTitle},
	"6 the panic follows the first failure": {code: 2, log: stopPanic, logAt: 98, killed: true, title: afterProbe + "Go panic", other: "panic: no queue"},

	"7 helper at the start": {coreAt: 10, edit: func(c *v1alpha1.PodCrash) { c.Spec.Process.DumpMilliseconds = 30_000 },
		code: 137, killed: true, title: probeTitle, other: childTitle, advice: hangAdvice},
	"7 never ready": {coreAt: 90, code: 137, killed: true, neverReady: true, title: probeTitle, other: childTitle},
	"7 wrong: a slow probe notices the crash": {coreAt: 29, code: 137, killed: true, title: probeTitle, other: childTitle, advice: hangAdvice},
}

// doubleLoop repeats a run with two failures in deployment/cart. Runs are numbered from 0.
type doubleLoop struct {
	*situation
	twoFailures
	looping *corev1.Pod
}

const doubleRun, doublePeriod = 2 * time.Minute, 130 * time.Second

func startOfRun(n int) time.Time { return clustertest.Now.Add(time.Duration(n) * doublePeriod) }

// newDoubleLoop returns a loop with the records and the Events of its first run.
func newDoubleLoop(t *testing.T, row twoFailures) doubleLoop {
	l := newLoopWithoutRecords(t, row)
	l.cores(0, 0)
	l.exits(0, 0)
	return l
}

// newLoopWithoutRecords returns a loop with the Events of its first run.
func newLoopWithoutRecords(t *testing.T, row twoFailures) doubleLoop {
	c := clustertest.New(t, Command)
	l := doubleLoop{&situation{Cluster: c}, row, c.RollingUpdate().New}
	if row.killed { // the window begins at 88 seconds, and the first failure at 98
		l.looping.Spec.Containers[0].LivenessProbe = &corev1.Probe{PeriodSeconds: 10, TimeoutSeconds: 1, FailureThreshold: 3}
		at := metav1.NewTime(startOfRun(0).Add(doubleRun - time.Second))
		for _, e := range [][2]string{{"Unhealthy", probeOutput}, {"Killing", "Container app failed liveness probe"}} {
			c.Events = append(c.Events, corev1.Event{
				InvolvedObject: corev1.ObjectReference{UID: l.looping.UID, FieldPath: "spec.containers{app}"},
				Reason:         e[0], Message: e[1], Count: 1, FirstTimestamp: at, LastTimestamp: at,
			})
		}
	}
	return l
}

// add adds one record for a time in the runs from first to last.
func (l doubleLoop) add(first, last int, offset time.Duration) *v1alpha1.PodCrash {
	c := l.Crash(l.looping.Name, clustertest.Now.Sub(startOfRun(first).Add(offset)), clustertest.Limited)
	clustertest.InPod(l.looping, &c.ObjectMeta, &c.Spec)
	c.Spec.Process.Time.Time = c.Spec.Process.Time.Truncate(time.Second)
	c.Spec.ContainerID = runID(startOfRun(first))
	var times []metav1.Time
	for n := first + 1; n <= last; n++ {
		times = append(times, metav1.NewTime(startOfRun(n).Add(offset).Truncate(time.Second)))
		c.Status.Repeats = &v1alpha1.CrashRepeats{Count: int64(len(times)), LastTime: times[len(times)-1], Times: times}
	}
	return c
}

func (l doubleLoop) cores(first, last int) {
	if l.coreAt == 0 {
		return
	}
	offset := time.Duration(l.coreAt) * time.Second
	c := l.add(first, last, offset)
	c.Status.Summary = segfault()
	if l.edit != nil {
		l.edit(c)
	}
	if c.Status.Core.State == v1alpha1.CoreStored && first > 0 {
		c.Status.Core = clustertest.Limited
		c.Spec.Process.DumpMilliseconds = (doubleRun - offset).Milliseconds()
	}
	l.Elapsed = max(l.Elapsed, c.LastTime().Sub(clustertest.Now))
}

// evidence ends a run, and returns what a node knows about it, and its log.
func (l doubleLoop) evidence(n int) (*podexit.Evidence, []byte) {
	l.end(n)
	e := podstate.LastEnd(podstate.RunsOf(l.looping)).Evidence()
	text := []byte(linePrefix.ReplaceAllString(l.PodLogs[runID(startOfRun(n))], "${0}stderr "))
	e.SetLog(text, lastwords.Trace(text, e.Finished))
	if l.killed {
		e.Events = podexit.Events{Probe: v1alpha1.EndingLivenessProbe, Stop: e.Finished.Add(-time.Second), FailedInRun: true, Output: probeOutput}
	}
	return e, text
}

func (l doubleLoop) exits(first, last int) {
	e, text := l.evidence(first)
	l.record(first, last, e, e.Conclude(), text)
	l.end(last)
}

// record adds one record for the ends of the runs from first to last.
func (l doubleLoop) record(first, last int, e *podexit.Evidence, v podexit.Verdict, text []byte) {
	c := l.add(first, last, doubleRun+time.Millisecond) // its name must differ from that of the core
	c.Spec.Process = v1alpha1.Process{Time: c.Spec.Process.Time}
	e.SetRecord(c, v)
	c.Status.Log = v1alpha1.LogStored
	l.Logs[c.Name] = &v1alpha1.PodCrashLog{Text: string(text), Lines: e.Words(v).Lines}
}

// end lets the status of the pod show the end of a run.
func (l doubleLoop) end(n int) {
	at := startOfRun(n).Add(doubleRun)
	s := l.End(l.looping, l.code, clustertest.Now.Sub(at), "")
	s.RestartCount = int32(n)
	end := s.LastTerminationState.Terminated
	end.StartedAt.Time = startOfRun(n)
	end.ContainerID = runID(startOfRun(n))
	if l.oom {
		end.Reason = crash.OOMKilled
	}
	if l.neverReady {
		l.looping.Status.Conditions = append(l.looping.Status.Conditions[:1], corev1.PodCondition{Type: corev1.ContainersReady, Status: corev1.ConditionFalse})
	}
	stamp := startOfRun(n).Add(cmp.Or(time.Duration(l.logAt)*time.Second, doubleRun)).Format(time.RFC3339) + " "
	l.PodLogs[end.ContainerID] = stamp + "serving\n" + stamp + strings.ReplaceAll(l.log, "\n", "\n"+stamp) + "\n"
	l.Elapsed = at.Add(time.Second).Sub(clustertest.Now)
}

func TestBothFailuresDoNotDependOnTheCircumstances(t *testing.T) {
	for circumstance, change := range map[string]struct {
		apply func(doubleLoop)
		// coreIsNewest is true if the case applies only to the rows that relate both records.
		coreIsNewest bool
	}{
		"first-run":  {apply: func(doubleLoop) {}},
		"pod-gone":   {apply: func(l doubleLoop) { clear(l.Pods); l.Apps = nil }},
		"late":       {apply: func(l doubleLoop) { l.cores(1, 8); l.exits(1, 3); l.exits(4, 8); l.end(10) }},
		"cores-wait": {apply: func(l doubleLoop) { l.cores(1, 6); l.exits(1, 6); l.exits(7, 8) }},
		"exits-wait": {func(l doubleLoop) { l.cores(1, 6); l.cores(7, 8); l.exits(1, 5); l.end(8) }, true},
		"next-core":  {func(l doubleLoop) { l.cores(1, 1) }, true},
	} {
		for name, row := range rows {
			if row.oom && change.coreIsNewest {
				continue
			}
			t.Run(name+"/"+circumstance, func(t *testing.T) {
				l := newDoubleLoop(t, row)
				change.apply(l)
				for _, question := range [][2]string{{"info", cart}, {"info", l.looping.Name}, {page + " -o markdown", cart}} {
					got := l.ask(question[0], question[1])
					if !strings.HasPrefix(got.parts[titlePart], row.title) || !strings.Contains(got.text, row.other) {
						t.Fatalf("%s prints\n%swant the title %q, and %q", question, got.text, row.title, row.other)
					}
					for _, advice := range []string{graceAdvice, hangAdvice} {
						if circumstance == "first-run" && strings.Contains(got.text, advice) != (advice == row.advice) {
							t.Fatalf("%s prints\n%swant only the advice %q", question, got.text, row.advice)
						}
					}
				}
				if len(l.Pods) > 0 {
					l.Expect(0, []string{cart + ": " + row.title}, "info")
				}
			})
		}
	}
}

func TestEachRecordOfARunShowsTheOtherOne(t *testing.T) {
	for name, exit := range map[string]string{"4 helper": "missing setting", "5 supervisor": probeOutput} {
		l := newDoubleLoop(t, rows[name])
		first := slices.Clone(l.Crashes)
		for n := 1; n <= 10; n++ { // the first records are no longer among the newest
			l.cores(n, n)
			l.exits(n, n)
		}
		for i, c := range first {
			l.Expect(0, []string{childTitle, exit, "(record "}, "info", "group/"+crashgroup.Name(&c))
			got := l.ask("report", c.Name).text
			if !strings.Contains(got, first[1-i].Name) || strings.Contains(got, password) || strings.Contains(got, hangAdvice) {
				t.Errorf("%s: the page is\n%s\nwant the other record, without the probe's output or advice for a hang", name, got)
			}
		}
	}
}

func TestBothFailuresAreShownWithoutRecordsOfExits(t *testing.T) {
	for _, name := range []string{"2 probe", "2 SIGQUIT", "4 helper", "5 supervisor"} {
		row := rows[name]
		l := newDoubleLoop(t, row)
		l.Crashes = l.Crashes[:1]
		l.Expect(0, []string{cart + ": " + row.title, row.other, childTitle}, "info")
		l.Expect(0, []string{cart + ": " + row.title, row.other, childTitle}, "info", cart)
	}
}

func TestCoreDoesNotExplainKillsAfterItsRepeatsAreDue(t *testing.T) {
	l := newDoubleLoop(t, rows["5 supervisor"])
	l.exits(1, 20)
	l.Expect(0, []string{cart + ": " + probeTitle, hangAdvice}, "info", cart)
}

func TestCrashOfAHelperSaysThatItsJobHasSucceeded(t *testing.T) {
	c := clustertest.New(t, Command)
	job := failedJob(c, "export")
	for _, completed := range []*metav1.Time{nil, {Time: clustertest.Now}} {
		job.Status.CompletionTime = completed
		c.Expect(0, []string{childTitle}, "info", c.Dumps[0].Name)
		if want := completed != nil; strings.Contains(c.Out.String(), "Its Job has succeeded.") != want {
			t.Errorf("info prints\n%swant the success of the Job: %t", &c.Out, want)
		}
	}
}
