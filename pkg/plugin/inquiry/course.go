// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package inquiry

import (
	"context"
	"fmt"
	"io"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashrun"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/podstate"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// usualGrace is the time after its kill in which a run is assumed to continue, if only the Events
// show that run.
const usualGrace = corev1.DefaultTerminationGracePeriodSeconds * time.Second

// AddCourse sets the fields of the evidence that describe the run of a crash: Pair, Course,
// ExitLog, ProbeOutput and ProbeBefore. It can add to Notes. Log must be set before, if the reader
// is Private. records is the result of Session.RecordsAround, or nil if no other record can belong
// to the run.
//
// The facts about a run come from the first source that has it: the record of its exit, the status
// of its pod, or the Event of its kill.
func (r Reader) AddCourse(ctx context.Context, to *explain.Evidence, c *v1alpha1.PodCrash, records []v1alpha1.PodCrash) {
	exit := c.Spec.Process.Exit
	if !c.Spec.Process.HasGroup() || exit != nil && exit.Ending == v1alpha1.EndingWorkerKilled {
		return
	}
	to.Pair = podstate.PairOf(c, records, r.Now())
	records = with(records, c)
	switch end := exitOf(c, to.Pair, records); {
	case end == c:
		to.Course = courseOfExit(c, c, to.Pair, records, to.Log)
	case end != nil:
		if r.Private {
			to.ExitLog = r.CrashLog(ctx, cluster.RecordOfCrash(end.DeepCopy()))
		}
		to.Course = courseOfExit(c, end, to.Pair, records, &to.ExitLog)
		if to.Pair.CoreLeads {
			to.ProbeBefore = to.Pair.End.ProbeBefore(to.Pair.Core)
		}
	default:
		r.addCourseOfCore(ctx, to, c, records)
	}
	r.addStop(ctx, to, c)
	to.Notes = append(to.Notes, sentences(r.otherKills(ctx, to.Course, c))...)
}

// otherKills returns a sentence about the kills by a probe in the Events of a container, or "" if
// the run of a crash is known to have one. The kubelet omits those Events late in a loop, so the
// sentence does not say how this run has ended. course can be nil.
func (r Reader) otherKills(ctx context.Context, course *crashrun.Course, c *v1alpha1.PodCrash) string {
	if course != nil && course.Killed() && course.Kill != v1alpha1.EndingKubelet {
		return ""
	}
	run := &podexit.Run{Finished: c.LastTime()}
	if c.Spec.Process.Exit == nil { // the kill can follow the core
		run.Finished = run.Finished.Add(usualGrace)
	}
	kill := r.events(ctx, c.Namespace, c.Spec.PodUID, c.Spec.ContainerName, run, io.Discard).LastKill
	// An Event has the times of two kills. If one follows the exit, none is missing for this run.
	refuted := c.Spec.Process.Exit != nil && kill.Time.After(run.Finished) && kill.Count <= 2
	if refuted || !kill.Ending.ByProbe() {
		return ""
	}
	when := duration.Words(r.Now().Sub(kill.Time)) + " ago"
	if kill.Count > 1 {
		when = "the last " + when
	}
	return fmt.Sprintf("The kubelet has reported %s of this container, %s: %s.",
		words.Count(max(kill.Count, 1), "kill"), when, text.Ending(kill.Ending))
}

// with returns records that include c. It does not change their array.
func with(records []v1alpha1.PodCrash, c *v1alpha1.PodCrash) []v1alpha1.PodCrash {
	if slices.ContainsFunc(records, func(other v1alpha1.PodCrash) bool { return other.Name == c.Name }) {
		return records
	}
	return append(slices.Clip(records), *c)
}

// exitOf returns the record of the exit that belongs to a crash, or nil.
func exitOf(c *v1alpha1.PodCrash, pair crashrun.Pair, records []v1alpha1.PodCrash) *v1alpha1.PodCrash {
	if c.Spec.Process.Exit != nil {
		return c
	}
	if pair.Exit != nil {
		return pair.Exit
	}
	for i, other := range records { // an OOM kill is in no pair
		exit := other.Spec.Process.Exit
		if exit != nil && exit.Ending != v1alpha1.EndingWorkerKilled && crashrun.SameRun(other.Spec.ContainerID, c.Spec.ContainerID) {
			return &records[i]
		}
	}
	return nil
}

// courseOfExit returns the course of a run that has ended like an exit. c is the explained crash.
// The runs of a loop are alike, so it prefers the one that has written the log, which can be nil,
// and then the one of which the record has the times. That run must have the core of the answer,
// unless it is a kill that the answer explains without the core.
func courseOfExit(c, exit *v1alpha1.PodCrash, pair crashrun.Pair, records []v1alpha1.PodCrash, log *crashlog.Log) *crashrun.Course {
	ends := []crashrun.End{crashrun.RecordedEnd(exit, exit.Spec.Process.Time.Time)}
	if log != nil && log.IsFrom(exit.Spec.PodUID, log.Run) {
		ends = slices.Insert(ends, 0, log.Run)
	}
	core := pair.Core
	if c != exit {
		core = c
	}
	var course *crashrun.Course
	for _, end := range ends {
		course = crashrun.CourseOf(end, recordOf(end, exit, records), records)
		explainsKill := c == exit && course.Killed()
		if core == nil || explainsKill || course.CoresLike(core) != nil {
			return course
		}
	}
	if pair.Core != nil {
		course = crashrun.CourseOf(pair.End, exit, records)
		course.Estimated = true
	}
	return course
}

// recordOf returns the record of an exit that begins with an end, or else like.
func recordOf(end crashrun.End, like *v1alpha1.PodCrash, records []v1alpha1.PodCrash) *v1alpha1.PodCrash {
	for i, c := range records {
		if c.Spec.Process.Time.Time.Equal(end.Finished) && crash.GroupSignature(&c) == crash.GroupSignature(like) {
			return &records[i]
		}
	}
	return like
}

// addCourseOfCore implements AddCourse for a core if no exit of its run has a record.
func (r Reader) addCourseOfCore(ctx context.Context, to *explain.Evidence, c *v1alpha1.PodCrash, records []v1alpha1.PodCrash) {
	runs, _ := r.RunsAround(ctx, c) // without the pod, its Events can still show a kill
	for i := range runs {
		run := &runs[i]
		if run.Terminated == nil || run.Lost() {
			continue
		}
		course := crashrun.CourseOf(run.End(podexit.Events{}), nil, records)
		if course.CrashTime(c).IsZero() {
			continue
		}
		if onlyCore := run.DumpsCore() && roleIn(runs).ProbeAfter == 0 && !course.HasTwoFailures(); onlyCore {
			return
		}
		if mayHideKill := r.addCourseOfRun(ctx, to, c, records, run); !mayHideKill {
			return
		}
	}
	if to.Course == nil && (runs == nil || roleIn(runs).ProbeAfter > 0) {
		r.addCourseOfKill(ctx, to, c, runs)
	}
}

// addCourseOfRun adds the course of a run in the status of a pod, if it was killed or had two
// failures. It returns Run.MayHideKill.
func (r Reader) addCourseOfRun(
	ctx context.Context, to *explain.Evidence, c *v1alpha1.PodCrash, records []v1alpha1.PodCrash, run *podstate.Run,
) (mayHideKill bool) {
	ended := Reader{Session: r.Quiet(), Private: r.Private}.Run(ctx, run)
	end := ended.end
	if ended.Record == nil {
		return false
	}
	if hidesStop := run.DumpsCore() && end.Stop.Time.IsZero(); hidesStop { // the kill is only a guess
		end.Kill = ""
		end.Stop = crashrun.Stop{}
	}
	exit := ended.Record
	endsWithCore := func(core v1alpha1.PodCrash) bool { return run.JoinEnd(end, &core, r.Now()) == crashrun.OwnRun }
	if !ended.verdict.IsCrash() || end.CanFollowCore() && slices.ContainsFunc(records, endsWithCore) {
		exit = nil
	}
	if course := crashrun.CourseOf(end, exit, records); course.Killed() || course.HasTwoFailures() {
		to.Course = course
		to.ExitLog = ended.Log
		to.ProbeBefore = end.ProbeBefore(c)
	}
	return ended.MayHideKill
}

// addCourseOfKill adds the course of a run that the pod does not show as ended, if the group of a
// core has crashed after the Event of a kill, and before the next start. While the kubelet omits
// Events, later crashes inherit the probe if they end their runs too. runs is nil without the pod.
func (r Reader) addCourseOfKill(ctx context.Context, to *explain.Evidence, c *v1alpha1.PodCrash, runs []podstate.Run) {
	last := c.LastTime()
	events := r.events(ctx, c.Namespace, c.Spec.PodUID, c.Spec.ContainerName, &podexit.Run{Finished: last}, io.Discard)
	kill := events.LastKill
	if kill.Time.After(last) { // only the first and the last kill have a time
		kill.Time = kill.First
	}
	if !kill.Ending.ByProbe() {
		return
	}
	records := with(r.RecordsAround(ctx, c), c)
	crashed, first := crashrun.FirstAfter(records, kill.Time)
	sameGroup := first != nil && crash.GroupSignature(first) == crash.GroupSignature(c)
	if !sameGroup || kill.Time.Before(r.earliestStop(ctx, c, crashed)) {
		return
	}
	omitted := events.AtNormalLimit || events.AtTotalLimit || events.Repeated != ""
	if inherits := omitted && endWithCores(runs, records, kill.Time); last.After(crashed) && !inherits {
		return
	}
	stop := crashrun.Stop{Probe: kill.Ending, Time: kill.Time, Threshold: roleIn(runs).Timing(kill.Ending).Threshold}
	end := crashrun.End{Started: kill.Time, Finished: crashed, Code: crashrun.UnknownCode, Forced: true, Kill: kill.Ending, Stop: stop}
	to.Course = crashrun.CourseOf(end, nil, records)
	to.Course.Estimated = true
	to.ProbeBefore = end.ProbeBefore(first)
}

// earliestStop returns the first second in which the kubelet can have begun to kill the run that
// had a crash at a time. That follows each start that the pod or its Events show before the crash.
func (r Reader) earliestStop(ctx context.Context, c *v1alpha1.PodCrash, crashed time.Time) time.Time {
	var starts []time.Time
	runs, _ := r.RunsAround(ctx, c)
	for _, run := range runs {
		if run.Running != nil {
			starts = append(starts, run.Running.StartedAt.Time)
		} else if run.Terminated != nil {
			starts = append(starts, run.Terminated.StartedAt.Time)
		}
	}
	events, _ := r.PodEvents(ctx, c.Namespace, c.Spec.PodUID)
	earliest := crashed.Add(-usualGrace)
	for _, start := range slices.Concat(starts, podexit.Starts(c.Spec.ContainerName, events)) {
		if !start.After(crashed) {
			earliest = duration.Later(earliest, start.Add(time.Second))
		}
	}
	return earliest
}

// endWithCores reports whether no run of a container is known to have ended without a core since a
// time.
func endWithCores(runs []podstate.Run, records []v1alpha1.PodCrash, since time.Time) bool {
	hasOtherCode := func(run podstate.Run) bool { return run.Terminated != nil && !run.DumpsCore() }
	isLaterExit := func(c v1alpha1.PodCrash) bool { return c.Spec.Process.Exit != nil && c.LastTime().After(since) }
	return !slices.ContainsFunc(runs, hasOtherCode) && !slices.ContainsFunc(records, isLaterExit)
}

// roleIn returns the role of the container with some runs. It is zero without them.
func roleIn(runs []podstate.Run) *podexit.Role {
	if len(runs) == 0 {
		return &podexit.Role{}
	}
	return new(podexit.RoleOf(runs[0].Pod, runs[0].Container))
}

// addStop adds what only the Events show about a failed probe: its output if the log lacks it, and
// the kill if the record lacks it. A title needs an Event that names the probe, which a container
// without restarts never gets. The timeline needs only a recent failure, and then a kill.
func (r Reader) addStop(ctx context.Context, to *explain.Evidence, c *v1alpha1.PodCrash) {
	course := to.Course
	if course == nil || !canHaveStop(course) {
		return
	}
	needsOutput := r.Private && !to.LogOfExit(c).ByKubelet
	if !needsOutput && !course.Stop.Time.IsZero() {
		return
	}
	run := &podexit.Run{Started: course.Started, Finished: course.Finished}
	if course.Code == crashrun.UnknownCode { // the last failure precedes the kill
		run.Started = course.Stop.Time.Add(-usualGrace)
	}
	events := r.events(ctx, c.Namespace, c.Spec.PodUID, c.Spec.ContainerName, run, io.Discard)
	// Without a name in the Event, the kubelet can have stopped the container for another reason.
	isStop := events.Probe != "" && (!events.Implied || events.Failing || course.Killed())
	if isStop && course.Stop.Time.IsZero() && !course.Estimated {
		runs, _ := r.RunsAround(ctx, c)
		course.Stop = crashrun.Stop{Probe: events.Probe, Time: events.Stop, Threshold: roleIn(runs).Timing(events.Probe).Threshold}
	}
	if needsOutput && course.Killed() && events.Output != "" {
		output := lastwords.Words{Lines: events.OutputLines()}
		to.ProbeOutput = crashlog.Log{Words: output, ByKubelet: true}.Kubelet()
	}
}

// canHaveStop reports whether a probe has ended a run, or can have preceded its uncaught error.
func canHaveStop(course *crashrun.Course) bool {
	exit := course.Exit
	uncaught := exit != nil && crash.IsUncaught(exit) && !exit.Spec.Process.DuringStop()
	return course.Kill.ByProbe() || course.Stop.Probe != "" || uncaught && course.Kill == ""
}
