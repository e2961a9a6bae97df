// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"context"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

const (
	// shortRun is the time after its start in which a service does not end on purpose.
	shortRun = time.Minute
	// eventAttempts is the number of requests for Events after which an exit is recorded without them.
	eventAttempts = 3
)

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
//
// The kubelet sends 25 ordinary Events for a pod, and then one every five minutes; see
// EventSourceObjectSpamFilter in k8s.io/client-go. So it reports only about six kills of a loop.
// Later runs get EndingKubelet if they have the code and about the length of the previous kill.
func (w *Watcher) FindProbe(ctx context.Context, e *Exit, uncaught bool) error {
	if !e.CanBeProbeKill() {
		return nil
	}
	if e.age() < watchTime {
		return errTooEarly
	}
	events, err := w.runtime.Events(ctx, e.Container)
	if err != nil {
		e.eventErrors++
		retry := e.eventErrors < eventAttempts && !apierrors.IsForbidden(err)
		if retry || ctx.Err() != nil {
			return err
		}
		w.eventWarning.Do(func() {
			klog.FromContext(ctx).Info("Failed to read Events; kills after failed probes may not name the probe", "err", err)
		})
	}
	e.FindProbe(e.Name, events)
	now := e.ended()
	previous, ok := w.repeats(now)
	similar := now.Length/2 <= previous.Length && previous.Length/2 <= now.Length
	if e.Ending == "" && !uncaught && ok && previous.ByKubelet && similar {
		e.Ending = v1alpha1.EndingKubelet
	}
	if e.SurvivedKills && e.Ending.ByKubelet() && e.Ending != v1alpha1.EndingKubelet {
		e.ActualReason = Error // the Event explains SIGKILL
	}
	w.noteEnd(e)
	return nil
}
