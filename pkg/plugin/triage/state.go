// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/podstate"
	"example.io/coredump/pkg/util/duration"
)

const (
	// startTime is the time for which a new pod may lack a node, or be unready.
	startTime = 2 * time.Minute
	// day is the time for which a Job or a pod that has failed counts.
	day = 24 * time.Hour

	noNode        = "cannot be scheduled"
	lacksPods     = "lacks pods"
	endedWithNode = "ended with its node"

	keepsBeingEvicted = "its pods keep being evicted"
)

// finding is what the objects of the API show about a pod or a controller.
type finding struct {
	status              Status
	reason, quote, note string
	since               time.Time
	pod                 *corev1.Pod
	// detail and container follow reason in State.Reason, each with its punctuation. readDetails
	// sets container if the pod has several.
	detail, container string
	// private is true if quote can contain text from a container.
	private bool
	// run is the run of a container that has ended, that is not ready, or that cannot start.
	run *podstate.Run
	// waits is true if run belongs to an init container that does not end.
	waits bool
	// record is the newest record if the pod does not show the crashes, such as those of workers.
	record *v1alpha1.PodCrash
}

func (f *finding) ended() bool { return f.run != nil && f.run.Terminated != nil }

// assess sets the state of a workload from its controller and its pods. It sends no request.
func (w *workload) assess(now time.Time) {
	var failing, starting *finding
	active := 0
	for _, p := range w.pods {
		if hasEnded(p) || p.DeletionTimestamp != nil {
			continue
		}
		active++
		switch f := assessPod(p, now); {
		case f.status == Failing:
			failing = cmp.Or(failing, &f)
			w.failing = append(w.failing, p)
		case f.status == Starting:
			starting = cmp.Or(starting, &f)
			w.starting = append(w.starting, p)
		case isReady(p):
			w.ReadyPods++
			w.ready = append(w.ready, p)
		}
	}
	if w.controller == nil {
		w.WantedPods = active
	}
	gone := active == 0 && w.controller == nil
	missing := active < w.WantedPods || gone
	if missing && failing == nil {
		failing = w.lostPod(now)
	}
	if failing == nil || wasEvicted(failing.pod) {
		failing = cmp.Or(w.evictions(now), failing)
	}
	if failing != nil && w.condition.reason == lacksPods && failing.since.Before(w.condition.since) {
		failing = nil // the version that should replace the pod has no pods
	}
	expired := w.jobFailed() && !w.recurs && now.Sub(w.condition.since) > day
	needsPods := !w.job || len(w.pods) == 0
	switch {
	case w.completed, expired, gone && failing == nil:
		w.completed = true
		w.set(finding{status: Running})
	case failing != nil:
		w.set(*failing)
	case w.condition.status != "":
		w.set(w.condition)
	case starting != nil:
		w.set(*starting)
	case missing && needsPods:
		w.set(finding{status: Starting, reason: lacksPods})
	default:
		w.set(finding{status: Running})
	}
}

func (w *workload) jobFailed() bool { return w.job && w.condition.status != "" }

// lacksFailedPod reports whether a Job has failed because of its pods, and none of them exists.
func (w *workload) lacksFailedPod() bool {
	return w.Status == Failing && w.jobFailed() && !w.overdue && len(w.pods) == 0
}

// lostPod returns the finding about a pod that has failed or cannot be deleted, or nil. A newer pod
// replaces one that has failed.
func (w *workload) lostPod(now time.Time) *finding {
	for i, p := range w.pods {
		if deadline := p.DeletionTimestamp; deadline != nil {
			if now.Sub(deadline.Time) > startTime && !hasEnded(p) {
				return &finding{status: Failing, reason: "its pod does not terminate", since: deadline.Time, pod: p, note: silentNode(p)}
			}
			continue
		}
		replaced := i > 0 && !w.jobFailed()
		if p.Status.Phase != corev1.PodFailed || replaced {
			continue
		}
		f := &finding{status: Failing, reason: "failed", since: condition(p, corev1.PodReady).LastTransitionTime.Time, pod: p}
		if end := podstate.LastEnd(podstate.RunsOf(p)); end != nil && !end.Lost() && p.Status.Reason == "" {
			f = new(ofEnd(end))
			f.since = end.EndTime()
		} else {
			f.quote = quote("kubelet", cmp.Or(p.Status.Message, p.Status.Reason))
		}
		if now.Sub(f.since) < day || w.recurs {
			w.abandoned = metav1.GetControllerOf(p) == nil
			return f
		}
	}
	return nil
}

// evictions returns a finding if pods keep being evicted for their own limits, or nil. The
// controller replaces each of them at once, so the present pods look healthy.
func (w *workload) evictions(now time.Time) *finding {
	var ends []*podstate.Run
	for _, p := range filter(w.pods, wasEvicted) {
		if end := podstate.LastEnd(podstate.RunsOf(p)); end != nil {
			ends = append(ends, end)
		}
	}
	slices.SortFunc(ends, func(a, b *podstate.Run) int { return b.EndTime().Compare(a.EndTime()) })
	n := 1
	for n < len(ends) && ends[n-1].EndTime().Sub(ends[n].EndTime()) < crash.LoopEndsAfter {
		n++
	}
	if n < 2 || w.job || w.WantedPods == 0 {
		return nil
	}
	last := ends[0]
	if podstate.Recovered(now.Sub(last.EndTime()), last.EndTime().Sub(last.Pod.CreationTimestamp.Time)) {
		return nil
	}
	return &finding{
		status: Failing, reason: keepsBeingEvicted, since: ends[n-1].EndTime(), pod: last.Pod, quote: quote("kubelet", last.Pod.Status.Message),
	}
}

// wasEvicted reports whether the kubelet has evicted a pod for a limit in its own spec.
func wasEvicted(p *corev1.Pod) bool { return podexit.Failure(p) == v1alpha1.EndingEvicted }

// set makes a finding the state of a workload.
func (w *workload) set(f finding) {
	w.finding = f
	w.of = w
	w.Status = f.status
	w.Reason = f.reason + f.detail
	w.Crashes = f.ended() || f.record != nil
	w.Quotes = appendText(nil, f.quote)
	w.publicQuote = f.quote
	if f.private {
		w.publicQuote = ""
	}
	w.Notes = appendText(nil, f.note)
	if !w.Crashes && !f.since.IsZero() {
		w.Since = &metav1.Time{Time: f.since}
	}
	if f.pod != nil {
		w.Pod = f.pod.Name
		unchanged := w.controller != nil && w.controller.GetGeneration() == 1
		w.changed = podstate.Revision(f.pod) != "" && !unchanged && w.Workload != "pod/"+f.pod.Name
	}
	if f.run != nil {
		w.Container = f.run.Container
		w.Restarts = f.run.Status().RestartCount
		noEnd := f.run.Status().LastTerminationState.Terminated == nil
		w.neverStarted = noEnd && f.run.CannotStart()
		w.endRemoved = noEnd && f.run.Running != nil && w.Restarts > 0
	}
}

// assessPod returns the finding about a pod that has not ended, and is not being deleted.
func assessPod(p *corev1.Pod, now time.Time) finding {
	f := finding{status: Failing, pod: p, since: condition(p, corev1.PodReady).LastTransitionTime.Time}
	after := func(grace time.Duration, reason string) finding {
		if f.since.IsZero() && grace > 0 { // nothing shows that it takes too long
			return finding{status: Running}
		}
		f.reason = reason
		if now.Sub(f.since) < grace {
			f.status = Starting
		}
		return f
	}
	if gates := p.Spec.SchedulingGates; len(gates) > 0 { // as in a queue, for any time
		f.status = Starting
		f.reason = "waits for its scheduling gate " + cli.Line(gates[0].Name)
		return f
	}
	if c := condition(p, corev1.PodScheduled); c.Status == corev1.ConditionFalse {
		message, _, _ := strings.Cut(c.Message, " preemption:") // it repeats the number of nodes
		f.quote = quote("scheduler", strings.TrimSuffix(message, ","))
		return after(startTime, noNode)
	}
	if f.note = silentNode(p); f.note != "" {
		return after(0, "not ready")
	}
	runs := podstate.InitFirst(p)
	for _, r := range runs {
		if r.CannotStart() {
			f.run = &r
			f.quote = quote("kubelet", cmp.Or(r.Waiting.Message, r.Waiting.Reason))
			f.private = !slices.Contains(publicReasons, r.Waiting.Reason)
			if r.Waiting.Reason == "PostStartHookError" {
				f.detail = ": postStart hook failed"
			}
			return after(0, "cannot start")
		}
		if r.Terminated != nil && stillFails(&r, now) {
			return ofEnd(&r)
		}
	}
	if isReady(p) {
		return finding{status: Running}
	}
	for _, r := range runs {
		c := r.Status()
		task := r.Init && !r.Restarts()
		serves := c.Ready && !task
		if r.Running == nil || serves {
			continue
		}
		f.run = &r
		f.since = duration.Later(f.since, r.Running.StartedAt.Time)
		f.waits = task
		if task {
			return after(startTime, "waits for its init container "+cli.Line(r.Container))
		}
		return after(startTime+allowedDelay(p, c), "not ready")
	}
	if p.Status.Phase != corev1.PodRunning || slices.ContainsFunc(runs, func(r podstate.Run) bool { return r.Waiting != nil }) {
		return after(startTime, "has not started")
	}
	if len(p.Spec.ReadinessGates) > 0 {
		f.quote = quote("kubelet", condition(p, corev1.PodReady).Message)
		return after(startTime, "not ready")
	}
	return finding{status: Running} // some of its containers have completed
}

// stillFails reports whether an end is a failure from which its container has not recovered. A
// container without a readiness probe is ready between its crashes.
func stillFails(end *podstate.Run, now time.Time) bool {
	health := end.Health(now)
	betweenCrashes := health == podstate.Unproven && end.RepeatsQuickly()
	return health == podstate.Failing || betweenCrashes
}

// ofEnd returns the finding about a run that has ended. Its log can give a better reason.
func ofEnd(end *podstate.Run) finding {
	reason := fmt.Sprintf("exit code %d", end.Terminated.ExitCode)
	if e := end.Evidence(); e.Unseen {
		reason = endedWithNode
	} else if e.Reason == crash.OOMKilled {
		reason = "out of memory"
	}
	since := condition(end.Pod, corev1.PodReady).LastTransitionTime.Time
	return finding{status: Failing, reason: reason, since: since, pod: end.Pod, run: end}
}

// silentNode returns a sentence if the control plane has marked a pod as not ready, and otherwise
// "". It does so when the node stops reporting, and leaves the other conditions as they were.
func silentNode(p *corev1.Pod) string {
	marked := condition(p, corev1.PodReady).Status == corev1.ConditionFalse &&
		condition(p, corev1.ContainersReady).Status == corev1.ConditionTrue
	if !marked || len(p.Spec.ReadinessGates) > 0 {
		return ""
	}
	return "Its containers were ready when node " + cli.Line(p.Spec.NodeName) + " last reported them."
}

// allowedDelay returns the time for which the probes of a container expect it to be unready.
func allowedDelay(p *corev1.Pod, c corev1.ContainerStatus) time.Duration {
	var seconds int64
	for _, spec := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
		if probe := spec.ReadinessProbe; probe != nil && spec.Name == c.Name {
			seconds += int64(probe.InitialDelaySeconds)
		}
		if probe := spec.StartupProbe; probe != nil && spec.Name == c.Name && c.Started != nil && !*c.Started {
			seconds += int64(probe.InitialDelaySeconds) + int64(probe.FailureThreshold)*int64(probe.PeriodSeconds)
		}
	}
	return time.Duration(min(seconds, int64(day.Seconds()))) * time.Second
}

// filter returns the elements for which keep is true, in a new slice.
func filter[T any](all []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(all), func(x T) bool { return !keep(x) })
}
