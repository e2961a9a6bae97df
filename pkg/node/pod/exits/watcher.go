// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package exits finds the containers that have failed, so that those without a core get a record,
// too. It asks the container runtime, because the status of a pod can be minutes late.
//
// A Watcher repeats the Attempt for each Exit until it succeeds. It saves no exits, because the
// runtime keeps them. A Ledger saves which ones are finished, and where a process has crashed.
package exits

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/wait"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/pod/memoryusage"
)

const (
	// interval is the pause between two lists of the containers, and between attempts for an exit.
	// A list of 110 containers takes some milliseconds of CPU time.
	interval = 2 * time.Second
	// maxPending limits the unfinished exits of a namespace in memory. Others wait in the runtime.
	maxPending = 128
)

// Container is one run of a container.
type Container = identity.Run

// Runtime describes the runs of containers. It is implemented by identity.Lifecycle.
type Runtime interface {
	Runs(ctx context.Context) ([]Container, error)
	Status(ctx context.Context, id string) (*runtimeapi.ContainerStatus, error)
	SandboxStopped(ctx context.Context, id string) (bool, error)
	End(c Container, finished time.Time) identity.End
	Events(ctx context.Context, c Container) ([]corev1.Event, error)
	RestartsAll(c Container, code int32) bool
	KeepRemoved(ctx context.Context)
}

// Attempt handles an exit. After an error, it is called again.
type Attempt func(ctx context.Context) error

// Watcher watches the containers of a node. It is safe for concurrent use.
type Watcher struct {
	*Ledger
	// Memory shows the OOM kills of workers. It is optional, and must be set before Run.
	Memory *memoryusage.Sampler

	runtime      Runtime
	eventWarning rate.Sometimes
	// listed is the last list of the containers.
	listed atomic.Pointer[[]Container]
}

// queue contains the unfinished exits of a namespace, oldest first. While busy is true, only the
// goroutine of the namespace uses it.
type queue struct {
	busy    atomic.Bool
	pending []pending
}

type pending struct {
	*Exit
	attempt Attempt
}

// NewWatcher returns a Watcher.
func NewWatcher(runtime Runtime, l *Ledger) *Watcher {
	w := &Watcher{Ledger: l, runtime: runtime, eventWarning: rate.Sometimes{Interval: time.Hour}}
	w.listed.Store(&[]Container{})
	return w
}

// Running returns the containers that ran at the time of the last list.
func (w *Watcher) Running() []Container {
	return slices.DeleteFunc(slices.Clone(*w.listed.Load()), func(c Container) bool { return !running(c) })
}

func running(c Container) bool { return c.State == runtimeapi.ContainerState_CONTAINER_RUNNING }

// Run calls begin once for each new exit, and then its result, until ctx ends. Each namespace has
// its own goroutine for the attempts, so that the long logs of a tenant delay no other one.
func (w *Watcher) Run(ctx context.Context, begin func(*Exit) Attempt) {
	var workers sync.WaitGroup
	defer workers.Wait()
	workers.Go(func() { w.runtime.KeepRemoved(ctx) })
	queues := map[string]*queue{}
	failing := false
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		ended, err := w.list(ctx)
		if err != nil && !failing && !errors.Is(err, identity.ErrNoRuntime) && ctx.Err() == nil {
			klog.FromContext(ctx).Error(err, "Failed to look for failed containers; retrying")
		}
		failing = err != nil
		for namespace := range ended {
			if queues[namespace] == nil {
				queues[namespace] = &queue{}
			}
		}
		for namespace, q := range queues {
			switch {
			case q.busy.Load():
			case len(q.pending)+len(ended[namespace]) == 0:
				delete(queues, namespace)
			default:
				q.busy.Store(true)
				workers.Go(func() {
					defer q.busy.Store(false)
					w.add(ctx, q, ended[namespace], begin)
					q.pending = slices.DeleteFunc(q.pending, func(p pending) bool { return w.try(ctx, p) })
				})
			}
		}
	}, interval)
}

// list returns the containers with an end or an OOM kill that is not finished, by namespace.
func (w *Watcher) list(ctx context.Context) (map[string][]Container, error) {
	all, err := w.runtime.Runs(ctx)
	if err != nil {
		return nil, err
	}
	slices.SortFunc(all, func(a, b Container) int { return a.Created.Compare(b.Created) })
	w.listed.Store(&all)
	w.correctSince()
	if len(all) > 0 { // an empty list is wrong, because this program runs in a container
		w.forgetExcept(all)
	}
	ended := map[string][]Container{}
	for _, c := range all {
		if _, killed := w.nextKill(c); killed || w.hasNewEnd(c) {
			ended[c.Namespace] = append(ended[c.Namespace], c)
		}
	}
	return ended, nil
}

func (w *Watcher) hasNewEnd(c Container) bool {
	return c.State == runtimeapi.ContainerState_CONTAINER_EXITED && !w.finished(c.ContainerID)
}

// add adds the ends of containers to a queue, and one OOM kill of each at a time.
func (w *Watcher) add(ctx context.Context, q *queue, all []Container, begin func(*Exit) Attempt) {
	for _, c := range all {
		queued := func(worker bool) bool {
			return slices.ContainsFunc(q.pending, func(p pending) bool { return p.ID == c.ID && (p.kills > 0) == worker })
		}
		isEnd := w.hasNewEnd(c) && !queued(false)
		kill, isKill := w.nextKill(c)
		isKill = isKill && !queued(true)
		if wanted := isEnd || isKill; !wanted || len(q.pending) >= maxPending {
			continue
		}
		status, err := w.runtime.Status(ctx, c.ContainerID)
		if err != nil {
			klog.FromContext(ctx).V(2).Info("Failed to get the status of an ended container; retrying", "err", err)
			continue
		}
		if isEnd {
			if e := newExit(c, status, w.Since()); e != nil {
				w.noteEnd(e)
				q.pending = append(q.pending, pending{e, begin(e)})
			} else {
				w.skip(c.ContainerID)
			}
		} else if e := workerExit(c, status, kill, w.Since()); e != nil {
			q.pending = append(q.pending, pending{e, begin(e)})
		} else {
			_ = w.finish(c.ContainerID, kill.Count) // the decision would be the same after a restart
		}
	}
}

// try makes an attempt for an exit, and reports whether it is finished.
func (w *Watcher) try(ctx context.Context, p pending) bool {
	err := ctx.Err()
	if err == nil {
		err = p.attempt(ctx)
	}
	if err == nil {
		err = w.finish(p.ContainerID, p.kills)
	}
	if err != nil && !errors.Is(err, errTooEarly) {
		klog.FromContext(ctx).V(2).Info("Failed to record a failed container; retrying",
			"namespace", p.Namespace, "pod", p.Pod, "container", p.Name, "err", err)
	}
	return err == nil
}
