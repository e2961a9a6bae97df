// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"errors"
	"io/fs"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/capture/ipc"
	"example.io/coredump/pkg/node/spool"
)

// Ended is called when the capture has ended. The descriptors in crash are valid until it returns.
func (h *Handler) Ended(crash *ipc.Request) {
	s := h.session(crash.Entry)
	if s == nil {
		return
	}
	h.echoes.add(&crash.Meta, s.signal, time.Now())
	s.preparing.Wait() // prepareCopy uses the descriptors
	h.work.Go(func() {
		defer h.finish(s)
		s.direct.wait()
		o := h.outcome(s)
		s.direct.report(s.ctx, crash.Entry, o)
		if o == nil || !o.Answered {
			// The dump was captured without the decision, or corepipe was killed. The dump is
			// counted when its entry is found in the spool.
			s.decision.Cancel()
		} else {
			s.decision.Done(*o)
		}
		switch {
		case o == nil, o.Stored:
		case o.Suppressed == "":
			h.traceCore(s)
			h.removeRepeat(s, o) // can change o
		case o.Suppressed == spool.ReasonNoSpace && s.second.Reason != "":
			h.removeRepeat(s, o) // the second decision was late, and no core is lost
		}
		hasCore := o != nil && o.Suppressed == ""
		h.start(&s.collecting, func() { h.releaseFiles(s, hasCore) })
		if hasCore {
			h.recordEarly(s)
		}
		h.copy(s, o)
		s.collecting.Wait()
		if s.debugFiles != nil {
			h.opts.StoreModules(s.debugFiles)
		}
	})
}

func (h *Handler) finish(s *session) {
	h.mu.Lock()
	delete(h.sessions, s.crash.Entry)
	h.mu.Unlock()
	s.cancel()
	h.Rescan()
}

// outcome returns the outcome of the capture, or nil if there is none.
func (h *Handler) outcome(s *session) (o *spool.Outcome) {
	err := h.withEntry(s.crash.Entry, func(e *spool.Entry) (err error) {
		o, err = e.Outcome()
		return err
	})
	switch {
	case err == nil:
		return o
	case s.decision.Action == capture.Forward && errors.Is(err, fs.ErrNotExist):
		return &spool.Outcome{Answered: true} // forwarded dumps have no entry
	case errors.Is(err, fs.ErrNotExist):
		err = errors.New(spool.ReasonAbandoned.Text())
	}
	klog.FromContext(s.ctx).Info("[coredump] Capture of a dump was interrupted; recovering the captured part",
		"dump", s.crash.Entry, "err", err)
	return nil
}
