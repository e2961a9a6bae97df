// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podexit

import (
	"cmp"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/lastwords"
)

// The kubelet sends eventBurst Events of a pod, and then one every five minutes; see
// EventSourceObjectSpamFilter in k8s.io/client-go. Six kills reach that. Since Kubernetes 1.32,
// warnings have a limit of their own.
const (
	eventBurst = 25
	// slowLoop is the time between two restarts from which the kubelet can send all their Events.
	slowLoop = 20 * time.Minute
)

// probes contains parts of the messages of the Events Killing and Unhealthy. Nothing else in the
// API names the probe; see computePodActions and prober.probe in k8s.io/kubernetes/pkg/kubelet.
var probes = []struct {
	ending             v1alpha1.Ending
	killing, unhealthy string
}{
	{v1alpha1.EndingLivenessProbe, " failed liveness probe", "Liveness probe failed:"},
	{v1alpha1.EndingStartupProbe, " failed startup probe", "Startup probe failed:"},
}

// restartReasons are the reasons of the Events with which the kubelet restarts a container.
var restartReasons = []string{"Pulling", "Pulled", "Created", "Started", "BackOff"}

// EventSelector returns the field selector for the Events of a pod.
func EventSelector(podUID string) string { return "involvedObject.uid=" + podUID }

// Events is what the Events of a pod show about a run.
type Events struct {
	// Reads is the number of requests so far. Unreadable and Forbidden describe the last one.
	Reads      int  `json:"reads,omitempty"`
	Unreadable bool `json:"unreadable,omitempty"`
	Forbidden  bool `json:"forbidden,omitempty"`
	// Probe is the probe after which the kubelet has killed this run, or "". Repeated is the probe
	// after which it has killed runs before and after this one, or "".
	Probe    v1alpha1.Ending `json:"probe,omitempty"`
	Repeated v1alpha1.Ending `json:"repeated,omitempty"`
	// Stop is the second of the Event of the kill by Probe, or zero.
	Stop time.Time `json:"stop,omitzero"`
	// LastKill is the newest kill by a probe or hook that had begun to kill runs before this end.
	LastKill Kill `json:"lastKill,omitzero"`
	// Implied is true if the Event of the kill does not name Probe, which has failed before it.
	Implied bool `json:"implied,omitempty"`
	// LivenessFailed and StartupFailed are true if that probe has failed in any run of the
	// container.
	LivenessFailed bool `json:"livenessFailed,omitempty"`
	StartupFailed  bool `json:"startupFailed,omitempty"`
	// FailedInRun is true if either has failed in this run. Output is the newest output of the
	// probe that has probably ended this run, or "".
	FailedInRun bool   `json:"failedInRun,omitempty"`
	Output      string `json:"output,omitempty"`
	// Failing is true if the liveness probe has failed in the last minute of this run.
	Failing bool `json:"failing,omitempty"`
	// HookFailed is the second in which the postStart hook of this run has failed, or zero.
	HookFailed time.Time `json:"hookFailed,omitzero"`
	// Failure is Evicted or Deadline if the kubelet has stopped the pod for its own limit.
	Failure        v1alpha1.Ending `json:"failure,omitempty"`
	FailureMessage string          `json:"failureMessage,omitempty"`
	// Restarted is true if an Event is about the restart. The kubelet sends Events in order.
	Restarted bool `json:"restarted,omitempty"`
	// SandboxChanged is true if the kubelet has replaced the sandbox of the pod after the end.
	SandboxChanged bool `json:"sandboxChanged,omitempty"`
	// AtNormalLimit is true if the kubelet has reached its limit for ordinary Events. AtTotalLimit
	// is true if it has reached the limit with the warnings included.
	AtNormalLimit bool `json:"atNormalLimit,omitempty"`
	AtTotalLimit  bool `json:"atTotalLimit,omitempty"`
}

// Kill describes the merged Events of the kills of a container by one probe or hook.
type Kill struct {
	Ending v1alpha1.Ending `json:"ending"`
	Count  int32           `json:"count"`
	// Time is the time of the last kill that the kubelet has reported, and First that of the first.
	Time  time.Time `json:"time"`
	First time.Time `json:"first,omitzero"`
}

// ReadEvents returns what the Events of a pod show about a run of a container. Their times come
// from the clock of the node, in whole seconds. The kubelet merges equal Events, and keeps only the
// first and the last time.
func ReadEvents(r *Run, container string, all []corev1.Event) Events {
	found := Events{Reads: 1}
	var own []*corev1.Event
	var ordinary, total int64
	for i := range all {
		e := &all[i]
		if isAbout(e, container) {
			own = append(own, e)
		}
		if failure := failureOf(e.Reason, e.Message); failure != "" && !e.FirstTimestamp.After(r.Finished) {
			found.Failure = failure
			found.FailureMessage = shorten(e.Message)
		}
		if e.LastTimestamp.After(r.Finished.Add(-time.Second)) && slices.Contains(restartReasons, e.Reason) {
			found.Restarted = true
		}
		if e.LastTimestamp.After(r.Finished) && e.Reason == "SandboxChanged" {
			found.SandboxChanged = true
		}
		if e.LastTimestamp.Sub(e.FirstTimestamp.Time) < time.Duration(e.Count)*slowLoop {
			total += int64(e.Count)
			if e.Type == corev1.EventTypeNormal {
				ordinary += int64(e.Count)
			}
		}
	}
	found.AtNormalLimit = ordinary >= eventBurst
	found.AtTotalLimit = total >= eventBurst
	slices.SortStableFunc(own, func(a, b *corev1.Event) int { return a.LastTimestamp.Compare(b.LastTimestamp.Time) })
	found.readProbes(r, own)
	for _, e := range own {
		if e.Reason != "FailedPostStartHook" || e.FirstTimestamp.After(r.Finished) {
			continue
		}
		found.noteKill(v1alpha1.EndingPostStartHook, e)
		for _, at := range []time.Time{e.FirstTimestamp.Time, e.LastTimestamp.Time} {
			// A hook can fail in the second of the start. The kubelet reports that before the kill.
			if !at.Before(r.Started.Truncate(time.Second)) && !at.After(r.Finished) {
				found.HookFailed = at
			}
		}
	}
	return found
}

// Starts returns the seconds at which the Events of a pod show a start of a container.
func Starts(container string, all []corev1.Event) (times []time.Time) {
	for i := range all {
		if e := &all[i]; e.Reason == "Started" && isAbout(e, container) {
			times = append(times, e.FirstTimestamp.Time, e.LastTimestamp.Time)
		}
	}
	return times
}

func isAbout(e *corev1.Event, container string) bool {
	return strings.HasSuffix(e.InvolvedObject.FieldPath, "{"+container+"}") || strings.HasPrefix(e.Message, "Container "+container+" ")
}

// readProbes sets the fields about probes from the container's Events, sorted by their last time.
func (found *Events) readProbes(r *Run, own []*corev1.Event) {
	// An Event in the second of the start can belong to the previous run.
	during := func(t time.Time) bool { return !r.Started.IsZero() && t.After(r.Started) && !t.After(r.Finished) }
	var newest time.Time
	var failed, afterStartup v1alpha1.Ending
	var killed time.Time
	outputs := map[v1alpha1.Ending]string{}
	for _, e := range own {
		at := e.FirstTimestamp.Time
		if !during(at) {
			at = e.LastTimestamp.Time
		}
		now := during(at)
		if now && e.Reason == "Killing" {
			killed = at
		}
		for _, probe := range probes {
			_, output, unhealthy := strings.Cut(e.Message, probe.unhealthy)
			switch {
			case e.FirstTimestamp.After(r.Finished):
			case e.Reason == "Killing" && strings.Contains(e.Message, probe.killing):
				found.noteFailure(probe.ending)
				found.noteKill(probe.ending, e)
				if now {
					found.Probe = probe.ending
					found.Stop = at
				} else if e.Count > 2 && e.LastTimestamp.After(r.Finished) {
					found.Repeated = probe.ending
				}
			case e.Reason == "Unhealthy" && unhealthy:
				found.noteFailure(probe.ending)
				failed = probe.ending
				newest = e.LastTimestamp.Time
				if now && probe.ending == v1alpha1.EndingLivenessProbe { // it begins when the startup probe has passed
					afterStartup = probe.ending
					found.Failing = r.Finished.Sub(newest) < time.Minute
				}
				if strings.TrimSpace(output) != "" {
					outputs[probe.ending] = shorten(oneLine(probe.unhealthy + output))
				}
			}
		}
	}
	found.FailedInRun = newest.After(r.Started)
	if !killed.IsZero() && found.FailedInRun && found.Probe == "" { // without a restart, the message is "Stopping container"
		found.Probe = failed
		found.Stop = killed
		found.Implied = true
	}
	// The newest failure can be from a later run: a startup probe often fails at each start.
	found.Output = outputs[cmp.Or(found.Probe, found.Repeated, afterStartup, failed)]
}

// OutputLines returns Output as the lines of lastwords.Words.
func (found *Events) OutputLines() []string { return found.withOrigin([]string{found.Output}) }

// withOrigin adds lastwords.FromEarlierRun to the output of a probe, if that applies.
func (found *Events) withOrigin(lines []string) []string {
	if found.FailedInRun || lines == nil {
		return lines
	}
	return append(lines, lastwords.FromEarlierRun)
}

func (found *Events) noteKill(ending v1alpha1.Ending, e *corev1.Event) {
	if e.LastTimestamp.After(found.LastKill.Time) {
		found.LastKill = Kill{ending, e.Count, e.LastTimestamp.Time, e.FirstTimestamp.Time}
	}
}

func (found *Events) noteFailure(probe v1alpha1.Ending) {
	if probe == v1alpha1.EndingLivenessProbe {
		found.LivenessFailed = true
	} else {
		found.StartupFailed = true
	}
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }
