// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package exits

import (
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/podexit"
)

// restartTime is the time within which the action RestartAllContainers ends the other containers.
const restartTime = time.Minute

// ended is what other runs in a pod need to know about an exit.
type ended struct {
	// Container consists of the UID of the pod and the name of the container.
	Container string `json:"container"`
	podexit.Past
	// ByKubelet replaces Ending in the files of release 6252763b.
	ByKubelet bool `json:"byKubelet,omitempty"`
	// RestartsAll is true if the exit has the action RestartAllContainers.
	RestartsAll bool `json:"restartsAll,omitempty"`
}

// NoteVerdict remembers an exit for the other runs in its pod. It is saved when the exit is
// finished.
func (w *Watcher) NoteVerdict(e *Exit, v podexit.Verdict) {
	if e.Kills > 0 || e.isOld() {
		return
	}
	if !w.KeepsText {
		v.Message = ""
	}
	end := ended{e.PodUID + "/" + e.Name, e.Past(v), v.Ending.ByProbe(), w.runtime.RestartsAll(e.Container, e.Code)}
	w.mu.Lock()
	defer w.mu.Unlock()
	n := w.note(e.ContainerID)
	end.RestartsAll = (end.RestartsAll || n.Ended.RestartsAll) && v.Why != podexit.Stopped
	n.Ended = end
}

// othersOf returns what the other ends in the pod of an exit show.
func (l *Ledger) othersOf(e *Exit) (o podexit.Others) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for id, n := range l.state.Containers {
		end := &n.Ended
		pod, name, _ := strings.Cut(end.Container, "/")
		switch before := end.Time.Before(e.Finished); {
		case pod != e.PodUID || id == e.ContainerID:
		case name != e.Name:
			// The kubelet can start a container before it notices that end, and removes the cause
			// last.
			together := end.Time.After(e.Created) || n.unlisted.IsZero() || n.unlisted.After(e.Finished)
			soon := before && e.Finished.Sub(end.Time) < restartTime
			if end.RestartsAll && soon && together {
				o.RestartedAll = true
			}
		case !before:
			o.FailedAgain = o.FailedAgain || end.Code == e.Code
		case end.Time.After(o.Previous.Time):
			o.Previous = end.Past
			if end.ByKubelet && end.Ending == "" {
				o.Previous.Ending = v1alpha1.EndingKubelet
			}
		}
	}
	return o
}
