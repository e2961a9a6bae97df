// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"cmp"
	"context"
	"errors"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/pod/podcontext"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

// logTimeout limits the time to read a log, which is usually less than a second.
const logTimeout = 30 * time.Second

// readLog finds the fatal trace in the log of the container, once, for a core that only has the
// frames of a runtime. The crash is also recorded without it.
func (h *Handler) readLog(ctx context.Context, j *job) error {
	if h.opts.Exits == nil || !j.Container.Verified || j.Suppressed() == spool.ReasonOptedOut {
		return nil
	}
	if j.entry.Has(publish.LogTraceFile) || !crash.NeedsLogTrace(j.PodCrash().Status.Summary, j.Trace) {
		return nil
	}
	id, _ := cgroup.Parse(j.Meta.Cgroup)
	limited, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	if !j.inScan() { // a scan runs in sequence anyway
		defer h.awaitLogTurn(limited, j.Container.Namespace)()
	}
	trace, err := h.opts.Logs.FatalTrace(limited, id, j.Container, j.Time())
	if ctx.Err() != nil {
		return ctx.Err() // the record would be in the wrong group
	}
	j.LogTrace = trace
	j.Identify(j.Container)
	logUnread(ctx, j.Container, errors.Join(err, j.SaveLogTrace(j.entry)))
	return nil
}

// readExitLog adds the log and the memory to an exit, which is also recorded without them.
func (h *Handler) readExitLog(ctx context.Context, j *job) error {
	e := j.Exit
	c := identity.Container{Namespace: e.Namespace, Pod: e.Pod, Container: e.Name, LogPath: e.LogPath}
	text, logErr := h.opts.Logs.End(e.ID, c) // before the turn, because the kubelet can remove the log
	limited, cancel := context.WithTimeout(ctx, logTimeout)
	defer cancel()
	defer h.awaitLogTurn(limited, c.Namespace)()
	trace, err := h.opts.Logs.FatalTrace(limited, e.ID, c, e.Finished)
	if ctx.Err() != nil {
		return ctx.Err() // the record would be in the wrong group
	}
	if trace == nil { // the kubelet can have removed the log in between
		trace = lastwords.Trace(text, e.Finished)
	}
	e.SetLog(text, trace)
	e.Log.Removed = errors.Is(logErr, podcontext.ErrLogRemoved)
	e.Text = podcontext.Shorten(text)
	e.Memory = h.opts.Memory.Usage(e.ID, e.Finished)
	if e.Ending != v1alpha1.EndingStartFailed {
		logUnread(ctx, c, cmp.Or(err, logErr))
	}
	return nil
}

// readMemory saves the samples of the container, once, for a crash with a full heap. The crash is
// also recorded without them.
func (h *Handler) readMemory(ctx context.Context, j *job) error {
	needed := h.opts.Memory != nil && j.Memory == nil && j.Container.Verified && j.Suppressed() != spool.ReasonOptedOut
	if !needed || crash.KindOf(j.SignalName(), j.PodCrash().Status.Summary) != v1alpha1.ErrorHeapFull {
		return nil
	}
	id, _ := cgroup.Parse(j.Meta.Cgroup)
	if j.Memory = h.opts.Memory.BeforeCrash(id, j.Time()); j.Memory == nil {
		return nil
	}
	if err := j.SaveMemory(j.entry); err != nil {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to save the memory samples; the crash may lack its chart", "dump", j.Entry)
	}
	return nil
}

// logUnread logs the error of reading a log, if there is one.
func logUnread(ctx context.Context, c identity.Container, err error) {
	if err != nil {
		klog.FromContext(ctx).Info("[coredump] Failed to get the stack trace from the log of a container; the crash may lack its cause",
			"namespace", c.Namespace, "pod", c.Pod, "container", c.Container, "err", err)
	}
}

// awaitLogTurn waits until no other crash reads a log of a namespace, or until ctx ends. So many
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
