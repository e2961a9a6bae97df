// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/capture/snapshotrequest"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
)

// memory is the state that outlives a call of runNodeHandler. A new spool has no saved state, so
// each pod that runs chown -R would otherwise reset the limits of all others, and repeat their
// snapshots. The pointers are nil before the first call.
type memory struct {
	admitters map[spool.StateKind]*admission.Admitter
	snapshots map[string]snapshotrequest.State
	pods      *identity.Kubernetes
	ledger    *exits.Ledger
}

func newMemory() *memory {
	return &memory{admitters: map[spool.StateKind]*admission.Admitter{}, snapshots: map[string]snapshotrequest.State{}}
}

// admitter returns an Admitter that continues with the counts in memory, or else the saved ones.
func (m *memory) admitter(ctx context.Context, config admission.Config, counts spool.State) *admission.Admitter {
	if a := m.admitters[counts.StateKind]; a != nil {
		return a
	}
	a := admission.New(config)
	m.admitters[counts.StateKind] = a
	if err := a.Load(counts); err != nil {
		klog.FromContext(ctx).Error(err, "Failed to load the number of recent dumps; hourly limits start again")
	}
	return a
}
