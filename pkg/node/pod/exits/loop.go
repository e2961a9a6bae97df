// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// shortRun is the time after its start in which a service does not end on purpose.
const shortRun = time.Minute

// eventTimes are the ages of an exit at which its Events are requested, while the one of its kill
// can still arrive. The next kill replaces its time, but a busy kubelet sends it a minute late.
var eventTimes = []time.Duration{0, watchTime, 4 * watchTime, 40 * time.Second, 80 * time.Second, 2 * time.Minute}

// eventBurst is the number of ordinary Events of a pod after which the kubelet sends only one every
// five minutes; see EventSourceObjectSpamFilter in k8s.io/client-go. Six kills reach it.
const eventBurst = 25

// ended is what the next run of a container needs to know about an exit.
type ended struct {
	// Container consists of the UID of the pod and the name of the container.
	Container string        `json:"container"`
	Time      time.Time     `json:"time"`
	Length    time.Duration `json:"length"`
	Code      int32         `json:"code"`
	ByKubelet bool          `json:"byKubelet,omitempty"`
}

func (e *Exit) ended() ended {
	return ended{e.PodUID + "/" + e.Name, e.Finished, e.Finished.Sub(e.Started), e.Code, e.Ending.ByKubelet()}
}

// noteEnd remembers an exit for the next run. It is saved when the exit is finished.
func (l *Ledger) noteEnd(e *Exit) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.note(e.ContainerID).Ended = e.ended()
}

// repeats returns the previous run of a container, and whether it is known and had the same code.
func (l *Ledger) repeats(now ended) (previous ended, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, n := range l.state.Containers {
		if e := n.Ended; e.Container == now.Container && e.Time.Before(now.Time) && e.Time.After(previous.Time) {
			previous = e
		}
	}
	return previous, previous.Container != "" && previous.Code == now.Code
}

// InLoop reports whether a run and the previous one have ended within shortRun, with the same code.
func (l *Ledger) InLoop(e *Exit) bool {
	previous, ok := l.repeats(e.ended())
	return ok && max(previous.Length, e.ended().Length) < shortRun
}

// FindProbe sets the ending of an exit if the kubelet has killed the container after a failed
// probe. It returns an error until that is known. uncaught is true if the log has a fatal trace.
// logged is true if it has any trace or an error of a known class, which only an Event outranks.
func (w *Watcher) FindProbe(ctx context.Context, e *Exit, uncaught, logged bool) error {
	if !e.CanBeProbeKill() || e.eventRequests == len(eventTimes) {
		return nil
	}
	if e.age() < eventTimes[e.eventRequests] {
		return errTooEarly
	}
	events, err := w.runtime.Events(ctx, e.Container)
	if ctx.Err() != nil {
		return ctx.Err()
	} else if err != nil {
		w.eventWarning.Do(func() {
			klog.FromContext(ctx).Info("Failed to read Events; kills after failed probes may not name the probe", "err", err)
		})
	}
	e.eventRequests++
	found := e.Run
	found.FindProbe(e.Name, events)
	if found.Ending == "" && !logged && w.resemblesKill(e) {
		found.Ending = v1alpha1.EndingKubelet
	}
	explained := uncaught || e.Reason == OOMKilled
	patient := !explained || e.age() < watchTime
	awaited := !found.NamesProbe() && !apierrors.IsForbidden(err) && e.killCanFollow(events)
	if patient && awaited && e.eventRequests < len(eventTimes) {
		return errTooEarly
	}
	e.Run = found
	if e.SurvivedKills && e.NamesProbe() {
		e.ActualReason = Error // the Event explains SIGKILL
	}
	w.noteEnd(e)
	return nil
}

// killCanFollow reports whether the kubelet may still send the Event of a kill. It sends Events in
// order, so one about the restart shows that it has sent those of the run.
func (e *Exit) killCanFollow(events []corev1.Event) bool {
	var sent int64
	for i := range events {
		event := &events[i]
		at := event.LastTimestamp.Time
		later := at.After(e.Finished.Add(-time.Second)) // Events have whole seconds
		if later && slices.Contains([]string{"Pulling", "Pulled", "Created", "Started", "BackOff"}, event.Reason) {
			return false
		}
		if event.Type == corev1.EventTypeNormal {
			sent += int64(event.Count)
		}
	}
	return sent < eventBurst
}

// resemblesKill reports whether the kubelet has killed the previous run, which had the same code
// and about the same length. After eventBurst, nothing else shows a kill.
func (l *Ledger) resemblesKill(e *Exit) bool {
	now := e.ended()
	previous, ok := l.repeats(now)
	return ok && previous.ByKubelet && now.Length/2 <= previous.Length && previous.Length/2 <= now.Length
}
