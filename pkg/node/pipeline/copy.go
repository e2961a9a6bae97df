// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/identity"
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

// errIdentifiedLate is returned if the request for a copy was unknown while the process was held.
var errIdentifiedLate = errors.New("the node identified the pod too late to open its file system")

// errNoCore is returned if the node had no space for the core, from which the copy is made.
var errNoCore = fmt.Errorf("the node has no core to copy: %w", unix.ENOSPC)

// copyPattern returns the path of the copy that the pod of a container requests.
func copyPattern(c identity.Container) (pattern string, requested bool) {
	pattern, requested = c.Annotations[podcopy.Annotation]
	return pattern, requested && c.Verified
}

// prepareCopy opens the directory for the copy that the pod requests.
func (h *Handler) prepareCopy(s *session) {
	pattern, requested := copyPattern(s.container)
	if !requested {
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
		h.noteMissedCopy(s, o)
		return
	}
	defer s.target.Close()
	if o == nil {
		return // the dump is incomplete
	}
	if dropped := o.Suppressed != "" && o.Suppressed != spool.ReasonNoSpace; dropped {
		return
	}
	// The volume of the pod cannot wait for an unavailable kube-apiserver.
	if c, _ := h.confirmedContainer(s); !h.opts.Admitter.CaptureEnabled(c.AdmissionPod()) || h.withholds(c, &s.crash.Meta) {
		return
	}
	path := s.target.Path()
	err := h.withEntry(s.crash.Entry, func(e *spool.Entry) error {
		if e.Has(spool.NoSpaceFile) || o.Suppressed != "" {
			return errNoCore
		}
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

// noteMissedCopy saves why a core has no copy, if only retryIdentity has found the request for it.
// The volumes of the container may be gone by then, so the copy could land outside of them.
func (h *Handler) noteMissedCopy(s *session, o *spool.Outcome) {
	if _, known := copyPattern(s.container); known || o == nil || o.Suppressed != "" {
		return
	}
	c, _ := s.identity() // the scan handles the error
	if _, requested := copyPattern(c); requested {
		h.saveCopyResult(s, podcopy.ResultOf("", errIdentifiedLate))
	}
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
