// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/storage/contextarchive"
)

// parentDelay is the time that a parent gets to log what its crashed child was doing. It learns of
// the crash only after the dump.
const parentDelay = 2 * time.Second

// laterLog is the second reading of the log for a kept core. It is zero if there is none.
type laterLog struct {
	// due is the time of the reading, and the earliest time of the upload.
	due time.Time
	// read adds the later lines to the saved log. Further calls only wait for the first one.
	read func()
}

// planLaterLog plans the second reading for a process that is not PID 1. No step waits for it. It
// does not depend on the upload, because the pod can be deleted while the store is unavailable.
func (h *Handler) planLaterLog(ctx context.Context, j *job) error {
	id, _, crashed := released(j.Crash)
	isChild := crashed && j.Meta.PID != 1
	hasContext := j.Container.Verified && j.Suppressed() == "" && !j.dump.unsaved.Load()
	if !isChild || !hasContext || j.dump.laterLog.read != nil {
		return nil
	}
	name := j.Entry // the closure must not refer to j, which holds the stack traces
	pod := j.pod
	crash := j.ExactTime()
	end := crash.Add(time.Duration(j.Outcome.HoldMicros) * time.Microsecond)
	read := sync.OnceFunc(func() {
		if err := h.extendLog(name, id, pod, crash, end); err != nil && !errors.Is(err, fs.ErrNotExist) {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to save the log lines after a crash", "dump", name)
		}
	})
	wait := min(time.Until(end), 0) + parentDelay // the clock can have been set back
	j.dump.laterLog = laterLog{time.Now().Add(wait), read}
	time.AfterFunc(wait, read)
	return nil
}

// extendLog applies Logs.Extend to the log in an entry.
func (h *Handler) extendLog(name string, id cgroup.ID, pod identity.Container, crash, end time.Time) error {
	const file = spool.ContextDir + "/" + contextarchive.LogFile
	h.extending.Lock()
	defer h.extending.Unlock()
	return h.withEntry(name, func(e *spool.Entry) error {
		saved, err := e.ReadFile(file, maxContext)
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // an empty log has no file
			return err
		}
		if log := h.opts.Logs.Extend(id, pod, saved, crash, end); !bytes.Equal(log, saved) {
			return e.WriteFile(file, log)
		}
		return nil
	})
}
