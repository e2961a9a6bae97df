// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"cmp"
	"context"
	"errors"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/podcontext"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

// logTimeout limits the time to read a log, which is usually less than a second.
const logTimeout = 30 * time.Second

// readLog finds the fatal trace in the log of the container, once: for an exit, and for a core that
// only has the frames of a runtime. For an exit, it also keeps the end of the log. The crash is
// also recorded without them.
func (h *Handler) readLog(ctx context.Context, j *job) error {
	if h.opts.Exits == nil || !j.Container.Verified || j.Suppressed() == spool.ReasonOptedOut || j.logRead {
		return nil
	}
	id, _ := cgroup.Parse(j.Meta.Cgroup)
	c := j.Container
	if j.Exit != nil {
		id = j.Exit.ID
		c.LogPath = j.Exit.LogPath // the identity lacks it if the runtime was slow
	} else if j.entry.Has(publish.LogTraceFile) || !crash.NeedsLogTrace(j.PodCrash().Status.Summary, j.Trace) {
		return nil
	}
	limited, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	if j.Exit == nil && j.dump == nil { // the scan and the exits of a namespace run in sequence anyway
		defer h.awaitLogTurn(limited, c.Namespace)()
	}
	trace, err := h.opts.FatalTrace(limited, id, c, j.Time())
	if ctx.Err() != nil {
		return ctx.Err() // the record would be in the wrong group
	}
	j.logRead = true
	j.LogTrace = trace
	j.Identify(j.Container)
	if j.Exit == nil {
		err = errors.Join(err, j.SaveLogTrace(j.entry))
	} else {
		log, logErr := h.opts.LogEnd(id, c)
		j.SetLog(log)
		j.logRemoved = errors.Is(logErr, podcontext.ErrLogRemoved)
		err = cmp.Or(err, logErr)
	}
	neverRan := j.Exit != nil && j.Exit.Ending == v1alpha1.EndingStartFailed
	if err != nil && !neverRan {
		klog.FromContext(ctx).Info("[coredump] Failed to get the stack trace from the log of a container; the crash may lack its cause",
			"namespace", c.Namespace, "pod", c.Pod, "container", c.Container, "err", err)
	}
	return nil
}

// skipReplaced ends the steps if the kubelet has removed the log of a run, and the next run has
// failed in the same way. That run has the record. Without its log, this one would begin a second
// group for the same fault.
func (h *Handler) skipReplaced(ctx context.Context, j *job) error {
	if !j.logRemoved {
		return nil
	}
	again, err := h.opts.Exits.FailedAgain(ctx, j.Exit)
	if again {
		return errNoCrash
	}
	return err
}

// awaitLogTurn waits until no other session reads a log of a namespace, or until ctx ends. So many
// crashes with long logs cannot use all CPUs. The caller calls the result after its turn.
func (h *Handler) awaitLogTurn(ctx context.Context, namespace string) (done func()) {
	own := make(chan struct{})
	for {
		value, busy := h.logTurns.LoadOrStore(namespace, own)
		if !busy {
			return func() {
				h.logTurns.Delete(namespace)
				close(own)
			}
		}
		other, _ := value.(chan struct{})
		select {
		case <-other:
		case <-ctx.Done():
			return func() {}
		}
	}
}
