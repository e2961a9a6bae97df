// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"fmt"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

const (
	// retryTimeout limits the attempts to identify a pod during a crash.
	retryTimeout = 20 * time.Second
	// clusterTimeout limits the time to get the UID of the cluster, which is usually cached.
	clusterTimeout = time.Second
)

// identify identifies the pod, and changes the outcome if the pod has opted out. A crash that
// cannot be identified gets the identity of publish.Unidentified: only administrators see it.
func (h *Handler) identify(ctx context.Context, j *job) (err error) {
	if j.Exit == nil {
		j.pod, err = h.opts.Resolver.ResolveEntry(ctx, j.entry, j.Meta, j.attempt)
	} else if !j.pod.Verified { // the runtime can remove the container between two attempts
		j.pod, err = h.opts.Resolver.ResolveExit(ctx, j.Exit.ID, j.Exit.Finished)
	}
	if err != nil && h.excludeUnseen(ctx, j) {
		return nil
	}
	if err := h.checkOptOut(ctx, j); err != nil {
		return err
	}
	if err == nil {
		j.Container = j.pod
		return nil
	}
	if !errors.Is(err, identity.ErrUnidentified) {
		if !h.isExcess(ctx, j) {
			return err
		}
		h.excess--
		err = fmt.Errorf("%w: no more attempts, because too many suppressed dumps wait for their pod identity: %w",
			identity.ReasonUnavailable, err)
	}
	if j.inScan() && !j.dump.finished() && j.Suppressed() == "" && !h.withholds(j.pod, j.Meta) {
		klog.FromContext(ctx).Info("[coredump] Uploading dump of an unidentified pod; it is only available in the bucket, below _unknown/",
			"dump", j.Entry, "reason", err.Error())
	}
	reason, _ := errors.AsType[identity.Reason](err)
	j.Container = publish.Unidentified(h.opts.Node, reason)
	return nil
}

// excludeUnseen reports whether a scan has found a crash in a namespace that has opted out, of a
// pod that started and was deleted while no node handler ran. It then changes the outcome, so that
// the entry is removed without a record or an Event.
func (h *Handler) excludeUnseen(ctx context.Context, j *job) bool {
	if !j.inScan() {
		return false
	}
	if partlyKnown := j.pod.Verified || j.entry.Has(spool.IdentityFile); partlyKnown {
		return false // the pod's own settings apply
	}
	excluded := func(c identity.Container) bool { return !h.opts.Admitter.CaptureEnabled(c.ClaimedPod()) }
	pod, ok := h.opts.Cluster.UnseenPod(ctx, j.Meta.LogDir, j.Time(), excluded)
	if ok {
		pod.Node = h.opts.Node
		j.pod = pod
		j.Container = pod
		j.Container.Verified = true // only so that the metric and the log name its namespace
		j.optOut()
	}
	return ok
}

// isExcess reports whether a scan has found an entry without a core while too many of them wait.
func (h *Handler) isExcess(ctx context.Context, j *job) bool {
	return ctx.Err() == nil && j.inScan() && j.Suppressed() != "" && h.excess > 0
}

// retryIdentity returns the identity at the time of the decision. If that was not available, it
// tries again.
func (h *Handler) retryIdentity(s *session) (identity.Container, error) {
	if !errors.Is(s.identityErr, identity.ErrUnavailable) {
		return s.container, s.identityErr
	}
	_ = h.withEntry(s.crash.Entry, s.container.SavePartial) // the scan tries again
	ctx, cancel := context.WithTimeout(s.ctx, retryTimeout)
	defer cancel()
	return h.opts.Resolver.Retry(ctx, &s.crash.Meta)
}

// identifyCluster adds the UID of the cluster, if it is available.
func (h *Handler) identifyCluster(ctx context.Context, j *job) (err error) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	if j.ClusterUID, err = h.opts.Cluster.ClusterUID(ctx); err != nil {
		klog.FromContext(ctx).V(2).Info("Failed to get cluster UID; the record of a crash does not contain it", "dump", j.Entry, "err", err)
		j.again = true
	}
	return nil
}
