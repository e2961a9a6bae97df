// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package snapshotrequest executes the requests of users for snapshots of running processes.
//
// A user requests a snapshot with an annotation of the pod (coredump.SnapshotRequest). The node
// handler finds the container and passes it to corepipe with the decision about a test crash,
// because corepipe runs as root on the host. In mode socket, the node handler has these
// permissions, and takes the snapshot itself. Both use package snapshot.
//
// The State of the last request of each pod is in the spool. Take writes it before it stops the
// process, so that a request is neither lost nor repeated if a program is killed.
//
// ReadHeap reaches a process in the same way, to find what holds its memory.
//
// corepipe uses this package, so it imports nothing of Kubernetes.
package snapshotrequest

import (
	"context"
	"errors"
	"time"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/spool"
)

// maxSnapshots is the maximum number of simultaneous snapshots on a node. Each uses two CPUs.
// A namespace can use half of them, because a tenant can make its snapshots slow.
const maxSnapshots = 4

// ErrBusy is returned if too many snapshots are taken at the same time. The request is not changed.
var ErrBusy = errors.New("too many snapshots at the same time in this namespace or on this node; try again later")

// Take calls take, which captures the snapshot, and saves the state of the request. It calls began
// when it has saved that the snapshot has begun.
//
// take returns an error if the snapshot has no entry in the spool. That error is only in the state.
// Take returns an error if it cannot save the state.
func Take(ctx context.Context, s *spool.Spool, r *capture.Snapshot, take func(context.Context, *capture.Snapshot) error, began func()) error {
	release, err := acquire(s, r)
	if err != nil {
		return err
	}
	defer release()
	state := State{Value: r.Value, ContainerID: r.ContainerID, Began: time.Now()}
	if err := state.Save(s, r.PodUID); err != nil {
		return err
	}
	began()
	if err := take(ctx, r); err != nil {
		state.Problem = err.Error()
	}
	if last, err := Load(s, r.PodUID); err == nil && !last.Began.Equal(state.Began) {
		return nil // the request was withdrawn or replaced
	}
	state.Ended = true
	return state.Save(s, r.PodUID)
}

// CheckSlot returns ErrBusy if Take would. It is much faster than the start of corepipe, so that
// waiting requests delay no others.
func CheckSlot(s *spool.Spool, r *capture.Snapshot) error {
	release, err := acquire(s, r)
	if err == nil {
		release()
	}
	return err
}

func acquire(s *spool.Spool, r *capture.Snapshot) (release func(), err error) {
	release, ok, err := s.SnapshotSlot(r.Namespace, maxSnapshots)
	if err == nil && !ok {
		return nil, ErrBusy
	}
	return release, err
}
