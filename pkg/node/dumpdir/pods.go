// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"fmt"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/upload"
)

// Pods describes the pods that the paths of files name, and reports to them.
type Pods interface {
	// Identify completes a record like upload.Opened.Identify, and returns its owner.
	Identify(ctx context.Context, d *v1alpha1.CoreDump) (Owner, error)
	// Annotations returns the values of an annotation in the present and recent pods with a name.
	// known is false while it is unknown whether there is such a pod.
	Annotations(namespace, pod, key string) (values []string, known bool)
	// LoopCoreRemoved is called for each new core that was removed because its loop fills the disk,
	// with its path and its time. It must not block.
	LoopCoreRemoved(ctx context.Context, c PathIdentity, file string, written time.Time)
}

// Cluster describes the pods of this node. Only StrayOwners sends requests. A result known is false
// while the answer is uncertain.
type Cluster interface {
	// HasPods reports whether a namespace has a pod here.
	HasPods(namespace string) (has, known bool)
	// ClaimsCores reports whether a pod of a namespace mounts a claim at the path of the dump
	// directory.
	ClaimsCores(namespace string) (claims, known bool)
	// KnownOwner returns the container that had a name at a time, if the node knows its pod.
	KnownOwner(c PathIdentity, at time.Time) (o Owner, ok bool)
	// MountedWhole reports whether a pod mounted the whole dump directory at a time.
	MountedWhole(t time.Time) (mounted, known bool)
	// StrayOwners returns these pods, each of which can have written a stray core.
	StrayOwners(ctx context.Context, t time.Time) ([]Owner, error)
}

// Owner is the container to which a file belongs, with the settings of its pod and its namespace.
// Its methods must not block.
type Owner interface {
	// OptedOut reports whether its files must not be stored.
	OptedOut() bool
	// ReportRemoved is called for each file that was removed because of the opt-out.
	ReportRemoved(ctx context.Context, file string)
	// ReportEmpty is called once for each empty core file, with its name and its time.
	ReportEmpty(ctx context.Context, file string, written time.Time)
}

// identify completes the record of a file for an upload attempt. If the pod or the namespace in
// its path has opted out, it removes the file and returns upload.ErrGone. The scans do not check
// that, because they must not wait for kube-apiserver.
func (s *Source) identify(ctx context.Context, f *File, d *v1alpha1.CoreDump) error {
	owner, err := s.opts.Pods.Identify(ctx, d)
	if err != nil || s.opts.Cluster == nil || !owner.OptedOut() {
		return err
	}
	if err := f.Remove(); err != nil {
		return fmt.Errorf("remove the file after an opt-out: %w", err)
	}
	owner.ReportRemoved(ctx, printable(f.path))
	return upload.ErrGone
}
