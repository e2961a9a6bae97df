// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/crash/crashrun"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/podstate"
)

var orderSeeds = flag.Uint64("seeds", 100, "number of runs for the test of the order of failures")

const (
	redisError = "ERROR cannot reach redis with " + password
	// cacheError follows redisError in a run with equal times.
	cacheError = "ERROR the cache is unavailable"
	panicLine  = "panic: no queue"
	panicTitle = "Go panic in main.stop"
	// runsWithEvents is the number of runs after which the kubelet sends no more Events.
	runsWithEvents = 6
)

// randomRun is a run of two minutes. Its times are seconds from its start, or 0 for what it lacks.
type randomRun struct {
	core, trace, errorLine, stop int
	code                         int32
	probe                        corev1.Probe
	// last is the number of the last run of the loop.
	last int
	// records is "none", "all", "waiting" if those of the last run wait on the node, or "only" if
	// the pod is gone.
	records string
	// equalTimes is true if all lines of a second have the same time, as CRI-O dates one write.
	equalTimes bool
}

func newRandomRun(seed uint64) (r randomRun) {
	random := rand.New(rand.NewPCG(seed, 0))
	const end = int(doubleRun / time.Second)
	oneOf := func(values ...int) int { return values[random.IntN(len(values))] }
	r.stop = oneOf(0, end, end-1, end-5, end-30)
	anyTime := func() int {
		near := max(r.stop, end-30) + random.IntN(5) - 2
		return min(oneOf(0, 1+random.IntN(end), 1+random.IntN(end), near, end), end)
	}
	r.core = anyTime()
	r.trace = anyTime()
	r.errorLine = anyTime()
	r.probe = corev1.Probe{
		InitialDelaySeconds: int32(oneOf(0, 60)), PeriodSeconds: int32(oneOf(2, 10)), TimeoutSeconds: 1, FailureThreshold: int32(oneOf(1, 3)),
	}
	codes := []int{1, 2}
	if r.stop > 0 {
		codes = append(codes, 0, 137, 143)
	}
	if r.core == end {
		codes = append(codes, 139, 139)
	}
	r.code = int32(oneOf(codes...))
	r.last = oneOf(0, 1, 9)
	r.records = []string{"none", "all", "all", "waiting", "only"}[random.IntN(5)]
	r.equalTimes = random.IntN(2) == 0
	return r
}

func (r randomRun) String() string {
	return fmt.Sprintf("core at %d, trace at %d, error at %d, stop at %d, code %d, %d restarts, records: %s, probe: delay %d, %d times %d s, "+
		"equal times: %t",
		r.core, r.trace, r.errorLine, r.stop, r.code, r.last, r.records,
		r.probe.InitialDelaySeconds, r.probe.FailureThreshold, r.probe.PeriodSeconds, r.equalTimes)
}

// log returns the log of a run of the loop. Ordinary lines follow each failure, so that the end of
// the log does not show it.
func (r randomRun) log(n int) string {
	var log strings.Builder
	for second := range int(doubleRun/time.Second) + 1 {
		at := startOfRun(n).Add(time.Duration(second) * time.Second)
		write := func(text string) {
			if !r.equalTimes {
				at = at.Add(200 * time.Millisecond)
			}
			for line := range strings.SplitSeq(text, "\n") {
				fmt.Fprintln(&log, at.Format(time.RFC3339Nano), line)
			}
		}
		write("INFO handled order " + strings.Repeat("x", second%20))
		if second == r.errorLine && second > 0 {
			write(redisError)
			if r.equalTimes && r.errorLine < r.stop { // a timeline has only one error after the kill
				write(cacheError)
			}
		}
		if second == r.trace && second > 0 {
			write(stopPanic)
		}
	}
	return log.String()
}

// play returns the cluster after the last run. The records are those that a node would store.
// hasExit reports whether an exit has a record.
func (r randomRun) play(t *testing.T) (l doubleLoop, hasExit bool) {
	l = newLoopWithoutRecords(t, twoFailures{coreAt: r.core, code: r.code})
	l.looping.Spec.Containers[0].LivenessProbe = &r.probe
	var previous podexit.Past
	for n := range r.last + 1 {
		l.end(n)
		l.PodLogs[runID(startOfRun(n))] = r.log(n)
		if r.stop > 0 && n < runsWithEvents {
			l.Events = r.events(l.looping, n)
		}
		if waits := r.records == "waiting" && n == r.last && n > 0; waits || r.records == "none" {
			continue
		}
		l.cores(n, n)
		e := podstate.LastEnd(podstate.RunsOf(l.looping)).Evidence()
		text := []byte(linePrefix.ReplaceAllString(r.log(n), "${0}stderr "))
		e.SetLog(text, lastwords.Trace(text, e.Finished))
		e.Events = podexit.ReadEvents(&e.Run, "app", l.Events)
		e.Others.Previous = previous
		if dumped := startOfRun(n).Add(time.Duration(r.core) * time.Second); r.core > 0 && crashrun.SoonAfterDump(dumped, e.Finished) {
			e.Dumped = true
			e.DumpTime = dumped
		}
		v := e.Conclude()
		previous = e.Past(v)
		if v.IsCrash() {
			hasExit = true
			l.record(n, n, e, v, text)
		}
	}
	if r.records == "only" {
		clear(l.Pods)
		l.Apps = nil
	}
	return l, hasExit
}

// events returns the merged Events of the runs up to n.
func (r randomRun) events(pod *corev1.Pod, n int) (all []corev1.Event) {
	stop := time.Duration(r.stop) * time.Second
	for _, e := range []struct {
		kind, reason, message string
		perRun                int32
		offset                time.Duration
	}{
		{corev1.EventTypeWarning, "Unhealthy", probeOutput, r.probe.FailureThreshold, stop},
		{corev1.EventTypeNormal, "Killing", "Container app failed liveness probe, will be restarted", 1, stop},
		{corev1.EventTypeNormal, "Started", "Started container app", 4, 0}, // stands for all Events of a start
	} {
		all = append(all, corev1.Event{
			InvolvedObject: corev1.ObjectReference{UID: pod.UID, FieldPath: "spec.containers{app}"},
			Type:           e.kind, Reason: e.reason, Message: e.message, Count: e.perRun * int32(n+1),
			FirstTimestamp: metav1.NewTime(startOfRun(0).Add(e.offset)), LastTimestamp: metav1.NewTime(startOfRun(n).Add(e.offset)),
		})
	}
	return all
}

// timedLine matches a line of a timeline in the output of info.
var timedLine = regexp.MustCompile(`(?m)^  (\d):(\d\d)  (.*)$`)

func TestAnyOrderOfFailuresIsShownAndNoWordClaimsAnother(t *testing.T) {
	for seed := range *orderSeeds {
		t.Run(fmt.Sprint(seed), newRandomRun(seed).check)
	}
}

// The keys are the seeds that have found these rare runs.
func TestRareOrdersOfFailuresAreShown(t *testing.T) {
	probe := func(delay, period, threshold int32) corev1.Probe {
		return corev1.Probe{InitialDelaySeconds: delay, PeriodSeconds: period, TimeoutSeconds: 1, FailureThreshold: threshold}
	}
	for seed, r := range map[int]randomRun{
		153:  {30, 111, 120, 120, 1, probe(0, 2, 1), 9, "none", true},
		185:  {120, 113, 113, 115, 2, probe(60, 10, 3), 9, "all", true},
		190:  {113, 113, 114, 115, 1, probe(60, 2, 3), 9, "only", false},
		195:  {120, 72, 88, 90, 1, probe(60, 2, 1), 1, "waiting", true},
		197:  {120, 120, 84, 120, 1, probe(0, 2, 1), 9, "all", false},
		227:  {116, 117, 120, 115, 2, probe(0, 2, 1), 9, "all", true},
		253:  {104, 119, 51, 119, 2, probe(0, 10, 1), 9, "none", true},
		278:  {51, 120, 120, 119, 2, probe(60, 2, 1), 9, "none", true},
		412:  {0, 72, 50, 90, 1, probe(0, 10, 1), 9, "none", true},
		418:  {114, 120, 0, 115, 2, probe(60, 10, 3), 9, "all", false},
		433:  {120, 111, 52, 119, 2, probe(0, 10, 3), 9, "all", true},
		444:  {120, 68, 119, 120, 1, probe(0, 10, 3), 9, "none", true},
		492:  {116, 120, 118, 119, 2, probe(0, 10, 1), 9, "all", false},
		509:  {120, 24, 102, 120, 139, probe(0, 10, 3), 1, "waiting", true},
		530:  {0, 120, 0, 115, 1, probe(0, 10, 1), 9, "none", true},
		544:  {120, 116, 5, 90, 139, probe(60, 2, 3), 1, "waiting", false},
		627:  {120, 76, 120, 90, 2, probe(60, 10, 1), 9, "all", true},
		628:  {51, 120, 120, 115, 1, probe(60, 10, 3), 9, "none", false},
		636:  {117, 120, 0, 115, 1, probe(60, 10, 3), 9, "none", true},
		659:  {119, 119, 120, 120, 1, probe(60, 10, 1), 1, "only", false},
		779:  {113, 120, 120, 119, 1, probe(0, 10, 3), 1, "only", true},
		1135: {120, 114, 116, 115, 2, probe(0, 2, 3), 9, "waiting", false},
		1147: {10, 0, 51, 119, 1, probe(60, 10, 3), 9, "none", false},
		1320: {120, 92, 0, 90, 139, probe(0, 2, 1), 1, "waiting", true},
		1565: {114, 69, 75, 115, 2, probe(0, 10, 3), 0, "only", true},
	} {
		t.Run(fmt.Sprint(seed), r.check)
	}
}

// check plays the run, and compares the answers with it.
func (r randomRun) check(t *testing.T) {
	l, hasExit := r.play(t)
	l.Run("info", cart)
	text := l.Out.String()
	fail := func(format string, args ...any) {
		t.Helper()
		t.Fatalf("the run has: %s\n%s\ninfo prints:\n%s", r, fmt.Sprintf(format, args...), text)
	}
	if lines := strings.Count(text, "\n"); lines > 30 {
		fail("info prints %d lines, want at most 30", lines)
	}
	onPage := l.ask(page, cart).text
	for _, failure := range r.shown(hasExit) {
		if want := regexp.MustCompile(failure); !want.MatchString(text) || !want.MatchString(onPage) {
			fail("info and the page must show %q", failure)
		}
	}
	first, _, _ := strings.Cut(text, "\n")
	if problem := r.falseOrder(first, text, hasExit); problem != "" {
		fail("%s", problem)
	}
	if public := l.ask("report", cart).text; strings.Contains(public, password) {
		fail("a report without the log has a secret:\n%s", public)
	}
	if r.records == "only" {
		return
	}
	l.Run("info")
	_, overview, _ := strings.Cut(l.Out.String(), cart+": ")
	if got, want := failuresIn(overview), failuresIn(first); !slices.Equal(got, want) {
		fail("the title of the overview has %q, want %q:\n%s", got, want, &l.Out)
	}
}

// titleWords matches the failures that a title can name.
var titleWords = regexp.MustCompile(childTitle + "|" + panicTitle + "|" + probeTitle + `|exit code \d+`)

// failuresIn returns the failures in the first line of a text, in their order.
func failuresIn(text string) []string {
	title, _, _ := strings.Cut(text, "\n")
	return titleWords.FindAllString(title, -1)
}

// hidesKill reports whether no Event, record or exit code shows the kill of the last run. See "The
// timeline" in docs/reference/exits.md.
func (r randomRun) hidesKill(hasExit bool) bool {
	ownCode := r.code == 1 || r.code == 2
	return r.stop > 0 && r.last >= runsWithEvents && !hasExit && ownCode
}

// shown returns an expression for each failure that a record, a log or an Event still shows.
func (r randomRun) shown(hasExit bool) (failures []string) {
	hasCore := r.core > 0 && r.records != "none"
	hasLog := hasExit || r.records != "only"
	// An error line alone is not a second failure, and a core can stand for the end of its run.
	hasTimeline := r.stop > 0 && (r.code != 139 || r.last < runsWithEvents) || hasCore && hasExit
	if hasCore {
		failures = append(failures, childTitle)
	}
	// While the core of the newest run waits, only the Events describe the run before it.
	onlyOrder := r.records == "waiting" && r.last == 1 && hasCore && r.stop > 0 && !hasExit
	hidesTrace := onlyOrder && r.code == 139
	if r.trace > 0 && hasLog && (hasTimeline || !hasCore) && !hidesTrace {
		failures = append(failures, panicLine+"|"+panicTitle)
	}
	if r.errorLine > 0 && hasLog && hasTimeline && !onlyOrder && !r.hidesKill(hasExit) {
		failures = append(failures, redisError)
	}
	if r.stop > 0 {
		failures = append(failures, "(?i)"+probeTitle)
	}
	return failures
}

// falseOrder returns a sentence if the title, a note or the timeline has a wrong order or time.
func (r randomRun) falseOrder(title, text string, hasExit bool) string {
	// The first failure of the probe can have begun this early.
	failing := r.stop - int((r.probe.FailureThreshold-1)*r.probe.PeriodSeconds+r.probe.TimeoutSeconds)
	seconds := map[string]int{childTitle: r.core, panicTitle: r.trace, probeTitle: failing}
	stopIsKnown := r.records != "none" || r.last < runsWithEvents
	if named := failuresIn(title); len(named) > 1 && stopIsKnown && seconds[named[0]] > seconds[named[1]] {
		return "the title has the wrong order"
	}
	if followsStop := r.stop > 0 && r.core > r.stop; followsStop && !r.hidesKill(hasExit) {
		if slices.Equal(failuresIn(title), []string{childTitle}) || strings.Contains(text, "killed the container after") {
			return "a core that follows the kill is blamed for the kill"
		}
	}
	seconds = map[string]int{childTitle: r.core, "panic": r.trace, redisError: r.errorLine, "kubelet": r.stop, "exit code": 120}
	last := 0
	var order []string
	for _, m := range timedLine.FindAllStringSubmatch(text, -1) {
		at, _ := time.ParseDuration(m[1] + "m" + m[2] + "s")
		for words, want := range seconds {
			if strings.Contains(m[3], words) && int(at.Seconds()) != want || int(at.Seconds()) < last {
				return fmt.Sprintf("the line %q has the wrong time or place", m[0])
			}
		}
		last = int(at.Seconds())
		if logged, ok := strings.CutPrefix(m[3], "log: "); ok {
			order = append(order, logged)
		}
	}
	log := r.log(0)
	if !slices.IsSortedFunc(order, func(a, b string) int { return strings.Index(log, a) - strings.Index(log, b) }) {
		return "the timeline does not have the order of the log"
	}
	return ""
}
