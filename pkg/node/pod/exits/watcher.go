// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package exits finds the containers that have ended, so that those without a core get a record,
// too. It asks the container runtime, because the status of a pod can be minutes late.
//
// A Watcher repeats the Attempt for each Exit until it succeeds, and saves the exits that wait. It
// provides the evidence for podexit.Judge. A Ledger saves which exits are finished, and where a
// process has crashed. A waiting exit can have a Join with a core file.
package exits

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/pod/memoryusage"
)

const (
	// interval is the longest pause between two lists of the containers. A list of 110 containers
	// takes some milliseconds of CPU time.
	interval = 2 * time.Second
	// retryPause is the shortest pause between two attempts for an exit.
	retryPause = 250 * time.Millisecond
	// maxPending limits the unfinished exits of a namespace, apart from the joined ones. Others
	// wait in the runtime.
	maxPending = 128
)

// ErrWaiting is the error of an Attempt while more evidence can arrive, or its core is not stored.
var ErrWaiting = errors.New("the exit waits for the status of its pod, an Event or its core")

// Container is one run of a container.
type Container = identity.Run

// Runtime describes the runs of containers. It is implemented by identity.Lifecycle.
type Runtime interface {
	Runs(ctx context.Context) ([]Container, error)
	Status(ctx context.Context, id string) (*runtimeapi.ContainerStatus, error)
	SandboxStopped(ctx context.Context, id string) (bool, error)
	End(c Container, finished time.Time) podexit.Status
	Events(ctx context.Context, c Container) ([]corev1.Event, error)
	JobExpired(ctx context.Context, c Container) (bool, error)
	RestartsAll(c Container, code int32) bool
	MemoryLimit(c Container) int64
}

// Attempt handles an exit. It is called again until it succeeds.
type Attempt func(ctx context.Context) error

// Watcher watches the containers of a node. It is safe for concurrent use. Set its fields before
// Run; all are optional.
type Watcher struct {
	*Ledger
	// Memory shows the OOM kills of workers.
	Memory *memoryusage.Sampler
	// LogDir is the directory of the logs of containers. A log that is closed shows an end at once.
	// DockerLogDir replaces it if it is not empty.
	LogDir, DockerLogDir string
	// KeepsText is true if logs are stored. Otherwise, no log or message is written to the disk.
	KeepsText bool

	runtime      Runtime
	created      time.Time
	eventWarning rate.Sometimes
	// listed is the last list of the containers.
	listed atomic.Pointer[[]Container]
	// joins contains the namespace of each joined exit by Join.FileID.
	joins sync.Map
}

// pending is an exit that is not finished. Only the goroutine of its queue changes it.
type pending struct {
	*Exit
	attempt Attempt
	// tried is the time of the last attempt, and saved the digest of the file.
	tried time.Time
	saved [sha256.Size]byte
	done  atomic.Bool
}

// queue identifies the exits of a container, which are tried in their order.
type queue struct{ namespace, podUID, container string }

// NewWatcher returns a Watcher.
func NewWatcher(runtime Runtime, l *Ledger) *Watcher {
	w := &Watcher{Ledger: l, runtime: runtime, created: time.Now(), eventWarning: rate.Sometimes{Interval: time.Hour}}
	w.listed.Store(&[]Container{})
	return w
}

// Running returns the containers that ran at the time of the last list.
func (w *Watcher) Running() []Container {
	return slices.DeleteFunc(slices.Clone(*w.listed.Load()), func(c Container) bool {
		return c.State != runtimeapi.ContainerState_CONTAINER_RUNNING
	})
}

// Run calls begin once for each new or saved exit, and then its result, until ctx ends. Each
// container has its own goroutine for the attempts, so that a slow one loses no log of another.
func (w *Watcher) Run(ctx context.Context, begin func(*Exit) Attempt) {
	var workers sync.WaitGroup
	defer workers.Wait()
	closed := make(chan struct{}, 1)
	logs := logDir{path: w.LogDir}
	if w.DockerLogDir != "" {
		logs = logDir{path: w.DockerLogDir, depth: logDepth - 1}
	}
	if logs.path != "" {
		workers.Go(func() { watchLogs(ctx, logs, closed) })
	}
	found := w.restore()
	slices.SortFunc(found, func(a, b *Exit) int { return a.Finished.Compare(b.Finished) })
	var all []*pending
	var busy sync.Map // by queue
	add := func(exits []*Exit) {
		for _, e := range exits {
			w.NoteVerdict(e, podexit.Verdict{Needs: podexit.NeedsStatus})
			all = append(all, &pending{Exit: e, attempt: begin(e)})
		}
	}
	add(found)
	failing := false
	repeat(ctx, closed, func() {
		all = slices.DeleteFunc(all, func(p *pending) bool { return p.done.Load() })
		err := w.list(ctx)
		if err == nil {
			add(w.newExits(ctx, all))
		} else if expected := errors.Is(err, identity.ErrNoRuntime) || ctx.Err() != nil; !failing && !expected {
			klog.FromContext(ctx).Error(err, "Failed to look for failed containers; retrying")
		}
		failing = err != nil
		queues := map[queue][]*pending{}
		for _, p := range all {
			q := queue{p.Namespace, p.PodUID, p.Name}
			queues[q] = append(queues[q], p)
		}
		for q, exits := range queues {
			if _, isBusy := busy.LoadOrStore(q, true); !isBusy {
				workers.Go(func() {
					defer busy.Delete(q)
					for _, p := range exits {
						w.try(ctx, p)
					}
				})
			}
		}
	})
}

// list updates the list of the containers.
func (w *Watcher) list(ctx context.Context) error {
	all, err := w.runtime.Runs(ctx)
	if err != nil {
		return err
	}
	slices.SortFunc(all, func(a, b Container) int { return a.Created.Compare(b.Created) })
	w.listed.Store(&all)
	w.correctSince()
	if len(all) > 0 { // an empty list is wrong, because this program runs in a container
		w.forgetExcept(all)
	}
	return nil
}

// newExits returns the ends of the listed containers that are neither finished nor known, and one
// OOM kill of each container at a time.
func (w *Watcher) newExits(ctx context.Context, known []*pending) (found []*Exit) {
	type kind struct {
		id     string
		worker bool
	}
	queued := map[kind]bool{}
	counts := map[string]int{} // by namespace
	for _, p := range known {
		queued[kind{p.ContainerID, p.Kills > 0}] = true
		counts[p.Namespace]++
	}
	joins := w.joinsByNamespace()
	for _, c := range *w.listed.Load() {
		id := c.ContainerID
		isEnd := c.State == runtimeapi.ContainerState_CONTAINER_EXITED && !queued[kind{id, false}] && !w.finished(id)
		kill, isKill := w.nextKill(c)
		isKill = isKill && !queued[kind{id, true}]
		if wanted := isEnd || isKill; !wanted || counts[c.Namespace]-joins[c.Namespace] >= maxPending {
			continue
		}
		status, err := w.runtime.Status(ctx, id)
		if isEnd && errors.Is(err, identity.ErrNoContainer) {
			status = &runtimeapi.ContainerStatus{} // the end counts as unseen
		} else if err != nil {
			klog.FromContext(ctx).V(2).Info("Failed to get the status of an ended container; retrying", "err", err)
			continue
		}
		counts[c.Namespace]++
		if isEnd {
			found = append(found, w.newExit(c, status))
		} else if e := w.workerExit(c, status, kill); e != nil {
			found = append(found, e)
		} else {
			_ = w.finish(id, kill.Count) // the decision would be the same after a restart
		}
	}
	return found
}

// try makes an attempt for an exit if one is due, and then finishes or saves the exit.
func (w *Watcher) try(ctx context.Context, p *pending) {
	pause := min(max(time.Since(p.Found)/4, retryPause), interval)
	if p.done.Load() || ctx.Err() != nil || time.Since(p.tried) < pause-minPause {
		return
	}
	p.tried = time.Now()
	err := p.attempt(ctx)
	if err == nil {
		p.attempt = func(context.Context) error { return nil } // only finish can still fail
	}
	switch {
	case err == nil && p.isOld() && p.Kills == 0:
		w.skip(p.ContainerID)
	case err == nil:
		err = w.finish(p.ContainerID, p.Kills)
	}
	if err == nil {
		p.done.Store(true)
		err = w.discard(p.Exit)
	} else if errors.Is(err, ErrWaiting) {
		err = w.keep(p)
	} else {
		err = errors.Join(err, w.keep(p))
	}
	if err != nil {
		klog.FromContext(ctx).V(2).Info("Failed to record a failed container; retrying",
			"namespace", p.Namespace, "pod", p.Pod, "container", p.Name, "err", err)
	}
}
