// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/go-logr/logr"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
	"k8s.io/klog/v2"
)

// maxEndedRuns limits the runs of one pod in endedRuns.
const maxEndedRuns = 32

// endedRuns contains the last ends from the events of the runtime. It is safe for concurrent use.
type endedRuns struct {
	mu   sync.Mutex
	pods map[string][]endedRun // by UID, oldest first, never empty
}

type endedRun struct {
	Run
	status *runtimeapi.ContainerStatus
}

// receiveEnds adds the wanted runs that end to c.ended. It returns nil if there is no runtime yet,
// if ctx ends, or if needed returns false.
func (c *CRI) receiveEnds(ctx context.Context, needed func() bool, wanted func(Run) bool) error {
	service, _ := c.get()
	if service == nil || !needed() {
		return nil
	}
	ctx, cancel := context.WithCancel(klog.NewContext(ctx, logr.Discard()))
	defer cancel()
	events := make(chan *runtimeapi.ContainerEventResponse)
	done := make(chan error)
	go func() { done <- service.GetContainerEvents(ctx, events, nil) }()
	tick := time.Tick(ruleInterval)
	for { // the client can send an event after ctx has ended
		select {
		case e := <-events:
			if e.ContainerEventType == runtimeapi.ContainerEventType_CONTAINER_DELETED_EVENT {
				c.ended.with(e.ContainerId, func(r *endedRun) { r.Removed = createdAt(e.CreatedAt) })
				continue
			}
			for _, s := range e.ContainersStatuses {
				r := newRun(s, e.GetPodSandboxStatus().GetId())
				if s.Id == e.ContainerId && r.State == runtimeapi.ContainerState_CONTAINER_EXITED && wanted(r) {
					c.ended.add(r, s)
				}
			}
		case <-tick:
			if !needed() {
				cancel()
			}
		case err := <-done:
			if ctx.Err() == nil {
				return err
			}
			return nil
		}
	}
}

// add keeps a run, and takes the ownership of its status.
func (e *endedRuns) add(r Run, s *runtimeapi.ContainerStatus) {
	// Tenants control the size of these fields.
	s.Annotations = nil
	s.Mounts = nil
	s.User = nil
	s.Message = ""
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.pods == nil {
		e.pods = map[string][]endedRun{}
	}
	runs := slices.DeleteFunc(e.pods[r.PodUID], func(old endedRun) bool { return old.ID == r.ID })
	runs = append(runs, endedRun{r, s})
	e.pods[r.PodUID] = slices.Delete(runs, 0, max(0, len(runs)-maxEndedRuns))
}

// retain forgets the pods for which wanted returns false.
func (e *endedRuns) retain(wanted func(Run) bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	maps.DeleteFunc(e.pods, func(_ string, runs []endedRun) bool { return !wanted(runs[0].Run) })
}

// status returns the status of the run with an ID, or nil.
func (e *endedRuns) status(id string) (s *runtimeapi.ContainerStatus) {
	e.with(id, func(r *endedRun) { s = r.status })
	return s
}

// with calls f for the run with an ID, if there is one.
func (e *endedRuns) with(id string, f func(*endedRun)) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, runs := range e.pods {
		if i := slices.IndexFunc(runs, func(r endedRun) bool { return r.ContainerID == id }); i >= 0 {
			f(&runs[i])
		}
	}
}

// complete appends the runs that a list of the runtime lacks.
func (e *endedRuns) complete(listed []Run) []Run {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := listed
	for _, runs := range e.pods {
		for _, r := range runs {
			if !slices.ContainsFunc(listed, func(l Run) bool { return l.ID == r.ID }) {
				all = append(all, r.Run)
			}
		}
	}
	return all
}
