// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"context"
	"errors"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/spool"
)

const (
	// prepareTimeout limits the time to open the directory of a copy, because the process may be
	// held until then.
	prepareTimeout = time.Second
	// copyTimeout limits the time to write a copy.
	copyTimeout = 10 * time.Minute
)

// errNoRoot is returned if a pod requests a copy and its file system is not accessible.
var errNoRoot = errors.New("the process exited before its file system could be opened")

// prepareCopy opens the directory for the copy that the pod requests.
func (h *Handler) prepareCopy(s *session) {
	pattern, requested := s.container.Annotations[podcopy.Annotation]
	if !requested || !s.container.Verified {
		return
	}
	err := errNoRoot
	if s.crash.Root != nil {
		err = h.withEntry(s.crash.Entry, func(e *spool.Entry) (err error) {
			ctx, cancel := context.WithTimeout(s.ctx, prepareTimeout)
			defer cancel()
			m := &s.crash.Meta
			s.target, err = h.opts.Copier.Prepare(ctx, int(s.crash.Root.Fd()), pattern, m, s.container.Pod, podcopy.OwnerOf(m, e))
			return err
		})
	}
	if err != nil {
		h.saveCopyResult(s, podcopy.ResultOf("", err))
	}
}

// copy writes the copy that the pod requests, after the dump is complete. If the program ends
// during the copy, there is no result, and the next start reports the copy as interrupted.
func (h *Handler) copy(s *session, o *spool.Outcome) {
	if s.target == nil {
		return
	}
	defer s.target.Close()
	if o == nil || o.Suppressed != "" {
		return // there is no dump, or it is incomplete
	}
	// The volume of the pod cannot wait for an unavailable API server.
	if pod, _ := h.confirmedPod(s); !h.opts.Admitter.CaptureEnabled(pod) {
		return
	}
	path := s.target.Path()
	err := h.withEntry(s.crash.Entry, func(e *spool.Entry) error {
		core, err := e.OpenCore()
		if err != nil {
			return err
		}
		defer core.Close()
		ctx, cancel := context.WithTimeout(s.ctx, copyTimeout)
		defer cancel()
		_, err = s.target.Write(ctx, core)
		return err
	})
	if err != nil && s.ctx.Err() != nil {
		return
	}
	h.saveCopyResult(s, podcopy.ResultOf(path, err))
}

// saveCopyResult saves the result of the copy in the entry of the dump. The result is reported
// together with the dump.
func (h *Handler) saveCopyResult(s *session, r podcopy.Result) {
	err := h.withEntry(s.crash.Entry, func(e *spool.Entry) error { return e.WriteFile(spool.CopyFile, r.Encode()) })
	if err != nil {
		klog.FromContext(s.ctx).Error(err, "[coredump] Failed to save whether the dump was copied into the container; the copy is reported as interrupted",
			"dump", s.crash.Entry, "path", r.Path, "reason", r.Reason)
	}
}
