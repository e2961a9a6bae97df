// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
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

func newMemory() memory {
	return memory{admitters: map[spool.StateKind]*admission.Admitter{}, snapshots: map[string]snapshotrequest.State{}}
}
