// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"context"
	"errors"
	"io/fs"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

// errNoCrash ends the steps of an exit that needs no record.
var errNoCrash = errors.New("the end of the container is no further crash")

// Exited returns the attempt that runs the steps for a container that has ended. It is the
// argument of exits.Watcher.Run.
func (h *Handler) Exited(e *exits.Exit) exits.Attempt {
	j := &job{Crash: publish.NewExit(e)}
	j.OnlyExits = h.opts.OnlyExits
	var first sync.Once // the counters of the kernel change while the exit waits
	remaining := []moment{exited, described}
	return func(ctx context.Context) error {
		first.Do(func() { e.ActualReason = h.actualReason(ctx, e) })
		for ; len(remaining) > 0; remaining = remaining[1:] {
			err := h.run(ctx, remaining[0], j)
			if errors.Is(err, errNoCrash) || errors.Is(err, errOptedOut) {
				return nil
			} else if err != nil {
				return err
			}
		}
		return nil
	}
}

// noteCrash saves that a process of a container has crashed, before the entry is removed.
func (h *Handler) noteCrash(ctx context.Context, j *job) error {
	if h.opts.Exits == nil {
		return nil
	}
	if id, at, ok := released(j.Crash); ok {
		if err := h.opts.Exits.AddCrash(id.ContainerID, at); err != nil {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to save a crash; its container may get a second record", "dump", j.Entry)
		}
	}
	return nil
}

// released returns the container of a crashed process, and when the kernel has released the
// process. ok is false for snapshots and outside of containers.
func released(c *publish.Crash) (id cgroup.ID, at time.Time, ok bool) {
	id, err := cgroup.Parse(c.Meta.Cgroup)
	at = time.Now()
	if c.Outcome != nil {
		at = c.Time().Add(time.Duration(c.Outcome.HoldMicros) * time.Microsecond)
	}
	return id, at, err == nil && !c.Meta.Snapshot
}

// skipDumped ends the steps if the kernel has reported a crash in the container just before its
// end. That crash has the record, which is hidden if the process was privileged.
func (h *Handler) skipDumped(_ context.Context, j *job) error {
	if j.Exit.Ending == v1alpha1.EndingWorkerKilled {
		return nil
	}
	recent := func(at time.Time) bool { return j.Exit.Finished.Sub(at) < echoTime }
	// In this order, an entry cannot be missed: noteCrash precedes its removal.
	names, err := h.opts.Spool.EntriesOf(j.Exit.PodUID)
	if err != nil {
		return err
	}
	for _, name := range names {
		err := h.withEntry(name, func(e *spool.Entry) error {
			c, err := publish.LoadOutline(e)
			if err != nil {
				return err
			}
			if id, at, ok := released(c); ok && id == j.Exit.ID && recent(at) {
				return errNoCrash
			}
			return nil
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, spool.ErrRecord) {
			return err
		}
	}
	if recent(h.opts.Exits.LastCrash(j.Exit.ContainerID)) {
		return errNoCrash
	}
	return nil
}

// addMemory adds the samples of the memory to an exit.
func (h *Handler) addMemory(_ context.Context, j *job) error {
	j.Memory = h.opts.Memory.Usage(j.Exit.ID, j.Exit.Finished)
	return nil
}

// reportExit reports an exit. It follows the record, after which no step can fail.
func (h *Handler) reportExit(ctx context.Context, j *job) error {
	h.opts.Reporter.Exited(ctx, j.Crash)
	return nil
}
