// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"sync"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/corestack"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish/modules"
	"example.io/coredump/pkg/node/spool"
)

// session is the work for one crash until its capture has ended. The scans ignore its entry
// meanwhile.
type session struct {
	crash   *ipc.Request
	started time.Time
	// container is the identity at the time of the decision. If identityErr is not nil, it is
	// incomplete.
	container   identity.Container
	identityErr error
	// identity returns the result of retryIdentity, which all steps share.
	identity func() (identity.Container, error)
	decision *admission.Decision
	// ctx is the context of the work, and cancel ends it.
	ctx    context.Context
	cancel context.CancelFunc
	// files are the mapped files of the process, which Opened adds. Handler.mu protects it.
	files []corestack.File
	// debugFiles are stored only after the capture, because their compression would take CPU time
	// from the copy of the core. The field is valid after collecting.
	debugFiles []modules.File
	// target is the destination of the copy that the pod requests, or nil. It is valid after
	// preparing.
	target *podcopy.Target
	// preparing opens the destination of the copy. collecting runs the steps.
	preparing, collecting sync.WaitGroup

	// direct is set by Upload, or nil.
	direct *directUpload

	// traced is true if Traced has found the stack traces, and second is its decision, if any.
	// location, matched and echo come from the stack traces, and so does signal in mode socket.
	// Only Traced, then Upload, and then Ended use these fields.
	traced   bool
	second   capture.Decision
	location string
	matched  matchedFiles
	echo     bool
	signal   int32
	recorded bool
}

// Wait blocks until the work for all crashes is done. If ctx ends first, Wait cancels the work,
// including unfinished copies. Decide must not be called after Wait.
func (h *Handler) Wait(ctx context.Context) {
	stop := context.AfterFunc(ctx, func() {
		h.mu.Lock()
		defer h.mu.Unlock()
		for _, s := range h.sessions {
			s.cancel()
		}
	})
	defer stop()
	h.work.Wait()
}

// start runs f in the background.
func (h *Handler) start(group *sync.WaitGroup, f func()) {
	group.Add(1)
	h.work.Go(func() { defer group.Done(); f() })
}

// startSteps runs the steps of a moment in the background. The scan repeats those that fail.
func (h *Handler) startSteps(s *session, at moment) {
	h.start(&s.collecting, func() {
		if err := h.runSteps(s.ctx, at, s.crash.Entry, s.newJob()); err != nil {
			klog.FromContext(s.ctx).V(2).Info("Failed to complete a crash during the capture; continuing afterwards",
				"dump", s.crash.Entry, "err", err)
		}
	})
}

// newJob returns a job that shares the identity of the session.
func (s *session) newJob() *job {
	return &job{attempt: func(context.Context, *spool.Meta) (identity.Container, error) { return s.identity() }}
}

// session returns the session of an entry, or nil if its work has ended.
func (h *Handler) session(entry string) *session {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.sessions[entry]
}
