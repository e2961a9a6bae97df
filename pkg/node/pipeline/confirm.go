// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

// errOptedOut ends the steps while the core is being captured. The scan removes the dump.
var errOptedOut = errors.New(spool.ReasonOptedOut.Text())

// minWaitingOfPod is the number of entries of each pod that can wait for kube-apiserver even beyond
// maxWithoutCore.
const minWaitingOfPod = 32

// checkOptOut confirms the pod's settings first if it seems to have opted out, so that its log is
// not read. A scan always does so, because it repeats all steps while kube-apiserver is down.
func (h *Handler) checkOptOut(ctx context.Context, j *job) error {
	switch {
	case !h.opts.Admitter.CaptureEnabled(j.pod.AdmissionPod()):
		return h.confirm(identity.WithoutCrash(ctx), j) // probably nothing will be stored
	case j.inScan():
		return h.confirm(ctx, j)
	}
	return nil
}

// confirm fails until the settings of the pod are confirmed, and changes the outcome if it has
// opted out. It precedes all steps that publish anything.
func (h *Handler) confirm(ctx context.Context, j *job) error {
	if !j.pod.Verified || j.Suppressed() == spool.ReasonOptedOut {
		return nil
	}
	if j.pod.Unconfirmed {
		if err := h.updateSettings(ctx, j); err != nil {
			return h.dropExcess(ctx, j, err)
		}
	}
	pod := j.pod.AdmissionPod()
	h.opts.Reporter.InvalidSettings(ctx, j.pod, h.opts.Admitter.Unreported(pod))
	if h.opts.Admitter.CaptureEnabled(pod) || j.isFinal() {
		return nil
	}
	if j.Outcome == nil {
		return errOptedOut
	}
	j.optOut()
	return nil
}

// optOut changes the outcome, after which the step record removes the entry.
func (j *job) optOut() {
	j.Outcome.Suppressed = spool.ReasonOptedOut
	j.Outcome.Truncated = ""
}

// updateSettings replaces the settings in a job and its entry by confirmed ones.
func (h *Handler) updateSettings(ctx context.Context, j *job) (err error) {
	if j.pod, err = h.opts.Cluster.Confirm(ctx, j.pod, j.Time()); err != nil {
		return err
	}
	if j.Container.Verified {
		j.Identify(j.pod)
	}
	if j.entry != nil {
		_ = j.pod.Save(j.entry) // after an error, the next job confirms them again
	}
	return nil
}

// dropExcess removes an entry without a core if too many wait for kube-apiserver, so that crash
// loops leave space for other pods. It returns cause if the entry stays, and else fs.ErrNotExist.
func (h *Handler) dropExcess(ctx context.Context, j *job, cause error) error {
	if !h.isExcess(ctx, j) {
		return cause
	}
	names, err := h.opts.Spool.EntriesOf(cmp.Or(j.pod.StaticUID, j.pod.PodUID))
	slices.Sort(names) // oldest first
	if err != nil || slices.Index(names, j.Entry) < minWaitingOfPod {
		return cause
	}
	h.excess--
	h.opts.Reporter.CaptureFailed(ctx, j.Meta.Mode, fmt.Errorf("too many crashes without a core wait on this node: %w", cause))
	return cmp.Or(h.opts.Spool.Remove(j.Entry), fs.ErrNotExist)
}

// confirmedContainer returns the container of a session with its confirmed settings. It waits for
// retryIdentity. With an error, the container has the newest known settings.
func (h *Handler) confirmedContainer(s *session) (identity.Container, error) {
	c, err := s.identity()
	if err != nil {
		return s.container, err
	}
	return h.opts.Cluster.Confirm(s.ctx, c, time.Unix(0, s.crash.Meta.CrashTime))
}
