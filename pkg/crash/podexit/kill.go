// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
)

// MayHideKill reports whether a probe or hook can have ended a run, and a missing Event keeps the
// verdict from proving or refuting that.
func (e *Evidence) MayHideKill(v Verdict) bool {
	possible := e.canBeProbeKill() || e.canBeHookKill()
	unproven := cmp.Or(v.Ending, v.Probe) == "" || v.Inferred
	return possible && unproven && e.mayLackEvents()
}

// canBeProbeKill reports whether a run was long enough for a liveness or startup probe to end it.
func (e *Evidence) canBeProbeKill() bool {
	after := e.Status.Role.ProbeAfter
	return e.Ending == "" && after > 0 && e.Length() >= after
}

// canBeHookKill reports whether a postStart hook can have failed. The kubelet reports a container
// as running only after its hook has succeeded.
func (e *Evidence) canBeHookKill() bool { return e.Ending == "" && e.Status.Role.Hook && !e.Status.Ran }

// judgeKill returns the zero Verdict unless the kubelet has killed the container after a failed
// probe or hook.
func (e *Evidence) judgeKill(age time.Duration) Verdict {
	events := &e.Events
	switch {
	case e.hookFailed():
		return Verdict{Ending: v1alpha1.EndingPostStartHook, Message: e.Status.Message}
	case events.Probe != "":
		return Verdict{Ending: events.Probe, Message: cmp.Or(events.Output, e.previousMessage(events.Probe))}
	case !e.canBeProbeKill() && !e.canBeHookKill():
		return Verdict{}
	case e.awaitsEvents() && age >= eventTimes[events.Reads]:
		return Verdict{Needs: NeedsEvents}
	case e.awaitsEvents():
		return Verdict{Needs: NeedsTime}
	case e.explainsItself(), e.outOfMemory(), !e.mayLackEvents():
		return Verdict{}
	case e.Others.Previous.Pending && age < slices.Max(eventTimes):
		return Verdict{Needs: NeedsTime}
	}
	ending := e.inferKill()
	if ending == "" {
		return Verdict{}
	}
	v := Verdict{Ending: ending, Message: e.previousMessage(ending), Inferred: true}
	if ending.ByProbe() {
		v.Message = cmp.Or(events.Output, v.Message)
	}
	return v
}

// judgeProbedBug returns the verdict about an uncaught error in a run that a probe can have ended.
// The Event of the kill can be late. The verdict waits for it only if the probe was failing, or has
// ended the previous run.
func (e *Evidence) judgeProbedBug(age time.Duration) Verdict {
	events := &e.Events
	before := cmp.Or(e.Others.Previous.Probe, e.previousEnding())
	repeats := before.ByProbe() && before != v1alpha1.EndingKubelet && e.repeatsCode() && e.repeatsLength()
	suspected := events.Failing || repeats
	awaited := suspected && events.Reads == 1 && !events.Restarted && !events.AtNormalLimit && !events.Forbidden
	switch {
	case events.Probe != "" && !events.Implied:
		return Verdict{Probe: events.Probe}
	case events.Reads == 0, awaited && age >= watchTime:
		return Verdict{Needs: NeedsEvents}
	case awaited:
		return Verdict{Needs: NeedsTime}
	case repeats && e.mayLackEvents():
		return Verdict{Probe: before, Inferred: true}
	}
	return Verdict{}
}

// hookFailed reports whether the postStart hook has failed before the end. A hook also fails if the
// program ends by itself while the hook runs.
func (e *Evidence) hookFailed() bool {
	at := e.Events.HookFailed
	reported := !at.IsZero() || e.Status.Ending == v1alpha1.EndingPostStartHook
	earlier := !at.IsZero() && at.Before(e.Finished.Truncate(time.Second))
	succeeded := e.Code == 0 && !e.Status.Role.Restarts()
	killed := reported && e.hasStopCode() && !succeeded
	return e.canBeHookKill() && (killed || earlier)
}

func (e *Evidence) previousMessage(ending v1alpha1.Ending) string {
	if previous := &e.Others.Previous; previous.Ending == ending {
		return previous.Message
	}
	return ""
}

// awaitsEvents reports whether a further request can find the Event of a kill.
func (e *Evidence) awaitsEvents() bool {
	events := &e.Events
	unsuspected := !events.FailedInRun && !events.Unreadable && !lastwords.Signaled(e.Code)
	restarts := e.Status.Role.Restarts()
	// Little else ends a container with a signal before its hook has succeeded.
	hookSuspected := e.canBeHookKill() && lastwords.Signaled(e.Code)
	most := len(eventTimes)
	switch {
	case events.Forbidden, events.Restarted, events.AtNormalLimit:
		most = 1
	case unsuspected && (e.explainsItself() || !restarts):
		most = 1
	case events.AtTotalLimit, !restarts && !hookSuspected, e.outOfMemory():
		most = 2
	}
	return events.Reads < most
}

// mayLackEvents reports whether the kubelet can have killed the run although no Event says so.
func (e *Evidence) mayLackEvents() bool {
	events := &e.Events
	previous := &e.Others.Previous
	lackedBefore := previous.Inferred && e.Finished.Sub(previous.Time) < slowLoop
	overdue := e.Status.Role.Restarts() && !events.Restarted
	overwritten := events.LastKill.Count > 2 && events.LastKill.Time.After(e.Finished)
	return events.Unreadable || events.AtTotalLimit || lackedBefore || overdue || overwritten
}

// inferKill returns the ending that the earlier runs or the exit code suggest, or "".
func (e *Evidence) inferKill() v1alpha1.Ending {
	previous := &e.Others.Previous
	before := e.previousEnding()
	kill := e.lastKill()
	signaled := lastwords.Signaled(e.Code)
	sameLength := e.repeatsLength()
	// Without a verdict about the previous run, only the Events of the first kills show the loop.
	unjudged := previous.Time.IsZero() || previous.Pending && e.repeatsCode()
	// A single end of a container that had been ready can be a planned restart.
	unready := e.Status.Unready && e.Status.Role.Restarts() && (e.Status.NeverReady || e.repeatsCode())
	killsRepeat := kill.Count > 1 || kill.Count == 1 && unready
	suspected := e.Events.LivenessFailed || e.Events.StartupFailed && !e.wasReady()
	switch {
	case unjudged && killsRepeat && e.hasStopCode() && e.Length() < crash.LoopEndsAfter:
		return kill.Ending
	case e.repeatsCode() && before == v1alpha1.EndingPostStartHook && e.canBeHookKill():
		return before
	case !e.canBeProbeKill():
		return ""
	case e.repeatsCode() && before.ByProbe() && (signaled || sameLength):
		return before
	case e.repeatsCode() && signaled && sameLength && !unjudged: // the previous run was no kill either
		return ""
	case signaled && (e.Events.Unreadable || suspected), unready && e.hasStopCode():
		return v1alpha1.EndingKubelet
	}
	return ""
}

func (e *Evidence) repeatsLength() bool {
	previous := e.Others.Previous.Length
	return e.Length()/2 <= previous && previous/2 <= e.Length()
}

func (e *Evidence) wasReady() bool { return e.Status.Ran && !e.Status.NeverReady }

// lastKill returns Events.LastKill if its probe or hook can also have ended this run, or else zero.
func (e *Evidence) lastKill() Kill {
	switch kill := e.Events.LastKill; {
	case kill.Ending == v1alpha1.EndingPostStartHook && e.canBeHookKill() && e.hasStopCode(),
		kill.Ending == v1alpha1.EndingStartupProbe && e.canBeProbeKill() && !e.wasReady(),
		kill.Ending == v1alpha1.EndingLivenessProbe && e.canBeProbeKill():
		return kill
	}
	return Kill{}
}

// previousEnding returns the ending of the previous run. Events that have arrived after its verdict
// can correct it.
func (e *Evidence) previousEnding() v1alpha1.Ending {
	previous := &e.Others.Previous
	kill := e.lastKill()
	unnamed := previous.Ending == v1alpha1.EndingKubelet && kill.Ending != ""
	missed := previous.Ending == "" && !previous.Pending && kill.Time.After(previous.Time.Add(-previous.Length))
	if unnamed || missed {
		return kill.Ending
	}
	return previous.Ending
}
