// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/stacktrace/logtrace"
)

// A fact changes the evidence about a run of a minute. Without facts, its pod runs once and has no
// owner, its log is empty, and its status has not arrived.
type fact func(*Evidence)

func role(r Role) fact { return func(e *Evidence) { e.Status.Role = r } }

func status(change func(*Status)) fact { return func(e *Evidence) { change(e.Status) } }

func logged(t logtrace.Trace) fact { return func(e *Evidence) { e.Log.Trace = &t } }

func after(code int32, length time.Duration, ending v1alpha1.Ending) fact {
	return func(e *Evidence) {
		e.Others.Previous = Past{Time: e.Started, Length: length, Code: code, Ending: ending, Message: "before"}
	}
}

func afterProbedBug(code int32, length time.Duration) fact {
	return func(e *Evidence) {
		e.Others.Previous = Past{Time: e.Started, Length: length, Code: code, Probe: v1alpha1.EndingLivenessProbe}
	}
}

// besideCore adds a dump a second before the end, and a line at some time after that dump.
func besideCore(delay time.Duration, line string) fact {
	return func(e *Evidence) {
		e.Dumped = true
		e.DumpTime = e.Finished.Add(-time.Second)
		e.SetLog([]byte(e.DumpTime.Add(delay).UTC().Format(time.RFC3339Nano)+" stderr "+line+"\n"), nil)
	}
}

// events are the result of one request. The run is from second 0 to second 60.
func events(all ...corev1.Event) fact {
	return func(e *Evidence) { e.Events = ReadEvents(&e.Run, "app", all) }
}

func event(reason, message string, count int32, at int64) corev1.Event {
	e := corev1.Event{Reason: reason, Message: message, Count: count, FirstTimestamp: second(at), LastTimestamp: second(at)}
	e.InvolvedObject.FieldPath = "spec.containers{app}"
	e.Type = corev1.EventTypeNormal
	if reason == "Unhealthy" {
		e.Type = corev1.EventTypeWarning
	}
	return e
}

func TestJudge(t *testing.T) {
	const refused = "Liveness probe failed: connection refused"
	var (
		service   = role(Role{Always: true})
		probed    = role(Role{Always: true, ProbeAfter: time.Second})
		hooked    = role(Role{Always: true, Hook: true})
		limited   = role(Role{Always: true, Limited: true})
		job       = role(Role{Job: true, MustSucceed: true})
		probedJob = role(Role{Job: true, MustSucceed: true, ProbeAfter: time.Second})
		sidecar   = role(Role{Helper: true, Job: true})
		terminal  = role(Role{Interactive: true})

		seen      = status(func(s *Status) { s.Reported, s.Undisturbed = true, true })
		reported  = status(func(s *Status) { s.Reported = true })
		deleted   = status(func(s *Status) { s.Requested, s.Deleting, s.Principal = true, true, true })
		stopping  = status(func(s *Status) { s.DeletedBefore = true })
		succeeded = status(func(s *Status) { s.Succeeded, s.Reported, s.Principal = true, true, true })
		halted    = status(func(s *Status) { s.Halted = true })
		unready   = status(func(s *Status) { s.Ran, s.Unready, s.NeverReady = true, true, true })
		drained   = status(func(s *Status) { s.Ran, s.Unready = true, true })
		evicted   = status(func(s *Status) { s.Halted, s.Ending, s.Message = true, v1alpha1.EndingEvicted, "volume" })

		stopped    = func(e *Evidence) { e.Others.SandboxStopped = true }
		oom        = func(e *Evidence) { e.Reason = "OOMKilled" }
		dumped     = func(e *Evidence) { e.Dumped = true }
		survived   = func(e *Evidence) { e.SurvivedKills = true }
		short      = func(e *Evidence) { e.Started = e.Finished.Add(-time.Second) }
		class      = func(e *Evidence) { e.Log.Words = lastwords.Words{Class: "ConnectionRefused"} }
		forbidden  = func(e *Evidence) { e.Events = Events{Reads: 1, Unreadable: true, Forbidden: true} }
		askedTwice = func(e *Evidence) { e.Events.Reads = 2 }
		removed    = func(e *Evidence) { e.Log.Removed = true }

		keyError  = logged(logtrace.Trace{Error: "KeyError"})
		cancelled = logged(logtrace.Trace{Error: "asyncio.exceptions.CancelledError"})
		handled   = logged(logtrace.Trace{Error: "TimeoutError", Handled: true})

		unhealthy = event("Unhealthy", refused, 3, 50)
		killing   = event("Killing", "Container app failed liveness probe, will be restarted", 1, 50)
		sixKills  = event("Killing", killing.Message, 6, -300)
		oneKill   = event("Killing", killing.Message, 1, -300)
		lateKill  = event("Killing", killing.Message, 1, -10)
		restart   = event("Pulled", "", 1, 61)
		exhausted = event("Created", "", 25, -300)
		crowded   = event("Unhealthy", "Readiness probe failed: no", 25, 30)

		crashed  = Verdict{}
		stop     = Verdict{Why: Stopped}
		hasCore  = Verdict{Why: HasCore}
		waits    = Verdict{Needs: NeedsTime}
		liveness = Verdict{Ending: v1alpha1.EndingLivenessProbe, Message: refused}
		probable = Verdict{Ending: v1alpha1.EndingKubelet, Inferred: true}
		sameLoop = Verdict{Ending: v1alpha1.EndingLivenessProbe, Inferred: true}
		hook     = Verdict{Ending: v1alpha1.EndingPostStartHook}
	)
	eachStart := event("Unhealthy", "Startup probe failed: no", 2, 1)
	eachStart.LastTimestamp = second(62)
	for name, test := range map[string]struct {
		code  int32
		facts []fact
		age   time.Duration
		want  Verdict
	}{
		"restart of the node": {255, []fact{func(e *Evidence) { e.Unseen = true }}, 0, Verdict{Why: Unseen}},
		"before the setting":  {1, []fact{func(e *Evidence) { e.RecordedSince = second(61).Time }}, 0, Verdict{Why: Earlier}},
		"core":                {139, []fact{func(e *Evidence) { e.Dumped = true }}, 0, Verdict{Why: HasCore}},
		"opt-out":             {1, []fact{keyError, func(e *Evidence) { e.OptedOut = true }}, 0, Verdict{Why: OptedOut}},
		"unidentified":        {1, []fact{func(e *Evidence) { e.Unidentified = true }}, 0, Verdict{Why: Unidentified}},
		"unknown pod":         {1, []fact{status(func(s *Status) { s.Unknown = true })}, 0, Verdict{Why: Unidentified}},
		"no status yet":       {1, []fact{func(e *Evidence) { e.Status = nil }}, 0, Verdict{Needs: NeedsStatus}},
		"no log yet":          {1, []fact{func(e *Evidence) { e.Log = nil }}, 0, Verdict{Needs: NeedsLog}},
		"stop needs no log":   {143, []fact{probed, deleted, func(e *Evidence) { e.Log = nil }}, 0, stop},
		"kubectl debug":       {1, []fact{role(Role{Helper: true, Ephemeral: true}), keyError}, 0, Verdict{Why: Ephemeral}},

		"script after a core":        {1, []fact{service, dumped, keyError}, 0, hasCore},
		"probed agent after a core":  {0, []fact{probed, seen, dumped, unready, forbidden}, time.Hour, hasCore},
		"hook after a core":          {0, []fact{hooked, seen, dumped, status(func(s *Status) { s.Ending = hook.Ending })}, 0, hasCore},
		"stop after a core":          {143, []fact{probed, deleted, dumped}, 0, hasCore},
		"core by the stop signal":    {131, []fact{probed, seen, dumped, events(unhealthy, killing)}, 0, hasCore},
		"core after an OOM kill":     {139, []fact{service, seen, dumped, oom}, 0, hasCore},
		"OOM kill after a core":      {137, []fact{service, seen, dumped, oom}, 0, crashed},
		"probe kill after a core":    {0, []fact{probed, seen, dumped, events(unhealthy, killing)}, 0, liveness},
		"unread Events after a core": {137, []fact{probed, seen, dumped}, 0, Verdict{Needs: NeedsEvents}},
		"opt-out after a core":       {1, []fact{dumped, func(e *Evidence) { e.OptedOut = true }}, 0, Verdict{Why: OptedOut}},

		"log after a core":      {1, []fact{service, seen, dumped, func(e *Evidence) { e.Log = nil }}, 0, Verdict{Needs: NeedsLog}},
		"setting after a core":  {1, []fact{service, seen, besideCore(time.Millisecond, "FATAL: DB_URL is not set")}, 0, crashed},
		"setting before a core": {1, []fact{service, seen, besideCore(-time.Millisecond, "FATAL: DB_URL is not set")}, 0, hasCore},
		"setting and a fault":   {139, []fact{service, seen, besideCore(time.Second, "FATAL: DB_URL is not set")}, 0, hasCore},
		"setting and a success": {0, []fact{job, seen, besideCore(time.Second, "FATAL: DB_URL is not set")}, 0, hasCore},
		"password after a core": {1, []fact{job, seen, besideCore(time.Second, "FATAL: authentication failed")}, 0, crashed},
		"refusal after a core":  {1, []fact{service, seen, besideCore(time.Second, "FATAL: connection refused")}, 0, hasCore},

		"probed bug":                {2, []fact{probed, keyError}, 0, Verdict{Needs: NeedsEvents}},
		"it does not wait":          {2, []fact{probed, keyError, events(eachStart)}, 0, crashed},
		"bug after a probe":         {2, []fact{probed, keyError, events(unhealthy, killing)}, 0, Verdict{Probe: liveness.Ending}},
		"its Event is late":         {2, []fact{probed, keyError, events(unhealthy)}, 0, waits},
		"it has no Event":           {2, []fact{probed, keyError, events(unhealthy), askedTwice}, watchTime, crashed},
		"its tenth run":             {2, []fact{probed, keyError, afterProbedBug(2, time.Minute), events(exhausted)}, 0, Verdict{Probe: liveness.Ending, Inferred: true}},
		"its run with all Events":   {2, []fact{probed, keyError, afterProbedBug(2, time.Minute), events(restart)}, 0, crashed},
		"its run of another length": {2, []fact{probed, keyError, afterProbedBug(2, time.Hour), events(exhausted)}, 0, crashed},
		"its run with another code": {1, []fact{probed, keyError, afterProbedBug(2, time.Minute), events(exhausted)}, 0, crashed},

		"success":                 {0, []fact{job}, 0, Verdict{Why: Succeeded}},
		"loop with code 0":        {0, []fact{service, seen, short, after(0, time.Second, "")}, 0, crashed},
		"planned restart":         {0, []fact{service, seen, after(0, time.Minute, "")}, 0, Verdict{Why: Succeeded}},
		"service":                 {1, []fact{service, seen}, 0, crashed},
		"service without status":  {1, []fact{service}, 0, waits},
		"service without kubelet": {1, []fact{service}, stopTime, crashed},
		"deleted after failure":   {1, []fact{service, seen, deleted, stopped}, 0, crashed},
		"deleted":                 {1, []fact{service, deleted}, 0, stop},
		"pressure on the node":    {137, []fact{service, stopped}, 0, stop},
		"all containers restart":  {137, []fact{service, seen, func(e *Evidence) { e.Others.RestartedAll = true }}, 0, stop},
		"sidecar of a Job":        {1, []fact{sidecar, seen}, 0, crashed},
		"sidecar after its Job":   {143, []fact{sidecar, stopped}, 0, stop},
		"OnFailure":               {1, []fact{role(Role{MustSucceed: true, Interactive: true}), seen}, 0, crashed},
		"task":                    {1, []fact{seen, stopped}, 0, crashed},
		"kubectl run -it":         {1, []fact{terminal}, 0, Verdict{Why: Interactive}},
		"Ctrl+C":                  {130, []fact{terminal, logged(logtrace.Trace{Error: "KeyboardInterrupt"})}, 0, Verdict{Why: Interactive}},
		"bug in kubectl run -it":  {1, []fact{terminal, keyError}, 0, crashed},
		"Job with a late status":  {1, []fact{job, stopped}, time.Hour, waits},
		"Job without a status":    {1, []fact{job, stopped}, 61 * time.Minute, crashed},
		"Job that is preempted":   {143, []fact{job, stopped, reported}, 0, stop},
		"Job on a full node":      {143, []fact{job, stopped, halted}, 0, stop},

		"deleted Job":            {143, []fact{job, deleted}, 0, Verdict{Needs: NeedsJob}},
		"Job before deadline":    {143, []fact{job, deleted, func(e *Evidence) { e.JobExpired = new(false) }}, 0, stop},
		"Job at its deadline":    {0, []fact{job, deleted, func(e *Evidence) { e.JobExpired = new(true) }}, 0, Verdict{Ending: v1alpha1.EndingDeadline, Message: "Job was active longer than specified deadline"}},
		"eviction can follow":    {0, []fact{limited, stopped}, 0, waits},
		"eviction for a limit":   {0, []fact{limited, stopped, evicted}, 0, Verdict{Ending: v1alpha1.EndingEvicted, Message: "volume"}},
		"success can hide it":    {0, []fact{limited, stopped, succeeded}, 0, Verdict{Needs: NeedsEvents}},
		"success hides it":       {0, []fact{limited, stopped, succeeded, events(event("Evicted", "a exceeds the limit", 1, 59))}, 0, Verdict{Ending: v1alpha1.EndingEvicted, Message: "a exceeds the limit"}},
		"success hides pressure": {0, []fact{limited, stopped, succeeded, events(event("Evicted", "The node was low", 1, 59))}, 0, stop},
		"success within limits":  {0, []fact{role(Role{Job: true, Limited: true}), seen, succeeded, events()}, 0, Verdict{Why: Succeeded}},
		"aborted by a stop":      {1, []fact{service, deleted, logged(logtrace.Trace{Error: "DOMException"})}, 0, stop},
		"its other container":    {137, []fact{limited, stopped, halted}, 0, stop},

		"bug just before a stop":  {1, []fact{probed, deleted, keyError}, 0, crashed},
		"bug during a stop":       {1, []fact{probed, deleted, stopping, keyError}, 0, Verdict{DuringStop: true}},
		"bug with a wrong clock":  {1, []fact{probed, seen, deleted, stopping, keyError}, 0, crashed},
		"abort during a stop":     {134, []fact{probed, deleted, stopping, keyError}, 0, crashed},
		"bug and OOM in a stop":   {1, []fact{probed, deleted, stopping, keyError, oom}, 0, crashed},
		"bug at a deadline":       {1, []fact{job, deleted, stopping, keyError, func(e *Evidence) { e.JobExpired = new(true) }}, 0, crashed},
		"bug needs no Events":     {1, []fact{service, keyError}, 0, crashed},
		"OOM needs no Events":     {137, []fact{probed, oom}, 0, crashed},
		"OOM during a stop":       {137, []fact{service, deleted, oom}, 0, crashed},
		"stop after a worker OOM": {137, []fact{service, deleted, oom, survived}, 0, stop},
		"kill after a worker OOM": {137, []fact{probed, seen, oom, survived, events(unhealthy, killing)}, 0, liveness},
		"handled before a stop":   {1, []fact{service, deleted, handled}, 0, stop},
		"cancelled by a stop":     {1, []fact{service, deleted, cancelled}, 0, stop},
		"cancelled by a probe":    {1, []fact{probed, seen, cancelled, events(unhealthy, killing)}, 0, liveness},
		"cancelled by itself":     {1, []fact{service, seen, cancelled}, 0, crashed},

		"probe needs Events":       {137, []fact{probed, seen}, 0, Verdict{Needs: NeedsEvents}},
		"Events are late":          {137, []fact{probed, seen, events()}, 0, waits},
		"Events are due":           {137, []fact{probed, seen, events()}, watchTime, Verdict{Needs: NeedsEvents}},
		"probe":                    {0, []fact{probed, seen, events(unhealthy, killing)}, 0, liveness},
		"probe that passes":        {137, []fact{probed, seen, events(restart)}, 0, crashed},
		"its tenth restart":        {137, []fact{probed, seen, after(137, time.Minute, ""), events(exhausted)}, 0, crashed},
		"tenth kill":               {0, []fact{probed, seen, class, after(0, time.Minute, liveness.Ending), events(exhausted)}, 0, Verdict{Ending: liveness.Ending, Message: "before", Inferred: true}},
		"error after kills":        {1, []fact{probed, seen, class, after(1, time.Minute, liveness.Ending), events(exhausted)}, 0, crashed},
		"kill with all Events":     {137, []fact{probed, seen, after(137, time.Minute, liveness.Ending), events(restart)}, 0, crashed},
		"unready before 1.32":      {0, []fact{probed, seen, unready, events(crowded), askedTwice}, 0, probable},
		"ready before 1.32":        {0, []fact{probed, seen, events(crowded), askedTwice}, 0, Verdict{Why: Succeeded}},
		"planned drain":            {0, []fact{probed, seen, drained, events(crowded), askedTwice}, 0, Verdict{Why: Succeeded}},
		"its repeat":               {0, []fact{probed, seen, drained, after(0, time.Minute, ""), events(crowded), askedTwice}, 0, probable},
		"slow start":               {137, []fact{probed, seen, status(func(s *Status) { s.Ran = true }), events(event("Unhealthy", "Startup probe failed: no", 25, 30), restart)}, 0, crashed},
		"next run starts slowly":   {137, []fact{probed, seen, events(eachStart, unhealthy, killing)}, 0, liveness},
		"the same without Killing": {137, []fact{probed, seen, drained, events(eachStart, unhealthy, exhausted)}, 0, Verdict{Ending: probable.Ending, Message: refused, Inferred: true}},
		"Job ends during its hook": {0, []fact{role(Role{Job: true, Hook: true}), seen, events(event("FailedPostStartHook", "", 1, 60))}, 0, Verdict{Why: Succeeded}},
		"sidecar in Argo":          {143, []fact{role(Role{Task: true, Workflow: true}), seen}, 0, stop},
		"step in Argo":             {1, []fact{role(Role{Task: true, Workflow: true}), seen}, 0, crashed},
		"timeout of asyncio":       {1, []fact{service, deleted, logged(logtrace.Trace{Error: "CancelledError", Wrapper: "TimeoutError"})}, 0, crashed},
		"no access to Events":      {137, []fact{probed, seen, forbidden}, 0, probable},
		"probe of a Job":           {0, []fact{probedJob, seen, events(unhealthy, event("Killing", "Stopping container app", 1, 55))}, 0, liveness},
		"Job with a probe":         {1, []fact{probedJob, seen, events()}, 0, crashed},
		"Job with a slow probe":    {1, []fact{probedJob, seen, events(unhealthy), askedTwice}, watchTime, crashed},
		"Job without Events":       {0, []fact{probedJob, seen, unready, forbidden}, 0, Verdict{Why: Succeeded}},
		"hook":                     {0, []fact{hooked, seen, events(event("FailedPostStartHook", "", 1, 60))}, 0, hook},
		"late Event of a hook":     {143, []fact{role(Role{Job: true, Hook: true}), seen, events(), askedTwice}, watchTime, waits},
		"hook after own failure":   {1, []fact{hooked, seen, events(event("FailedPostStartHook", "", 1, 60), restart)}, 0, crashed},
		"hook has succeeded":       {137, []fact{hooked, seen, unready}, 0, crashed},
		"tenth hook":               {137, []fact{hooked, seen, after(137, 0, hook.Ending), events(exhausted)}, 0, Verdict{Ending: hook.Ending, Message: "before", Inferred: true}},

		"first end in an old loop": {0, []fact{probed, seen, events(exhausted, sixKills)}, 0, sameLoop},
		"the same with a hook":     {0, []fact{hooked, seen, events(exhausted, event("FailedPostStartHook", "", 6, -300))}, 0, Verdict{Ending: hook.Ending, Inferred: true}},
		"one kill is no loop":      {0, []fact{probed, seen, events(exhausted, oneKill)}, 0, Verdict{Why: Succeeded}},
		"fault after a loop":       {139, []fact{probed, seen, events(exhausted, sixKills)}, 0, crashed},
		"restarts after a loop":    {0, []fact{probed, seen, after(0, time.Minute, ""), events(exhausted, sixKills)}, 0, Verdict{Why: Succeeded}},
		"start after a loop":       {0, []fact{probed, seen, drained, events(exhausted, event("Killing", "Container app failed startup probe", 6, -300))}, 0, Verdict{Why: Succeeded}},
		"late name of the probe":   {0, []fact{probed, seen, after(0, time.Minute, probable.Ending), events(exhausted, oneKill)}, 0, sameLoop},
		"late Event of a kill":     {137, []fact{probed, seen, after(137, time.Minute, ""), events(exhausted, lateKill)}, 0, sameLoop},

		"log is removed":   {1, []fact{service, seen, removed}, watchTime, crashed},
		"next run repeats": {1, []fact{service, seen, removed, func(e *Evidence) { e.Others.FailedAgain = true }}, 0, Verdict{Why: LogRemoved}},
	} {
		e := &Evidence{Run: NewRun(test.code, "Error", "", second(0).Time, second(60).Time), Status: &Status{}, Log: &Log{}}
		e.Found = e.Finished
		for _, add := range test.facts {
			add(e)
		}
		now := e.Finished.Add(test.age)
		got := Judge(e, now)
		if got != test.want {
			t.Errorf("%s: the verdict is %+v, want %+v", name, got, test.want)
		}
		if _, worded := Reasons[got.Why]; got.Why != "" && !worded {
			t.Errorf("%s: the reason %s has no wording, want one in Reasons", name, got.Why)
		}
		plain := Judge(new(e.WithoutText()), now)
		if plain.Message = got.Message; plain != got {
			t.Errorf("%s: without texts, the verdict is %+v, want %+v", name, plain, got)
		}
	}
}
