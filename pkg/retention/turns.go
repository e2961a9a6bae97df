// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import "math/rand/v2"

// runsForAll is the number of runs in which all histories can be updated. gc runs every hour. If it
// updated all histories in the same run, that would take much longer than others.
const runsForAll = 12

// turns limits the daily updates of histories in one run. The oldest history is first, so one that
// is never saved is first in each run. It must not take the turn of the others.
type turns struct {
	// updates and crashes are the numbers of histories and of crashes that the run can still
	// handle.
	updates, crashes int
	failedBefore     bool
}

// newTurns returns the limits for a bucket with the given numbers of namespaces and crash records.
func newTurns(namespaces, records int) *turns {
	return &turns{updates: namespaces/runsForAll + 1, crashes: records/800 + 1000}
}

// left reports whether another daily update can begin.
func (t *turns) left() bool { return t.updates > 0 && t.crashes > 0 }

// succeeded counts an update that has added crashes. Without crashes and without an earlier
// history, it has saved nothing.
func (t *turns) succeeded(ns *namespace, added int) {
	if added > 0 || len(ns.History) > 0 {
		t.updates--
	}
	t.crashes -= added
}

// failed counts an update that has read crashes, but not saved them. The first failure of a run
// does not count. Further ones do, so that the run still reaches its removals if the store accepts
// no writes. failed shuffles the waiting namespaces, so that each one precedes the other failing
// ones in some run.
func (t *turns) failed(read int, waiting []*namespace) {
	if read == 0 {
		return
	}
	if t.failedBefore {
		t.crashes -= read
	}
	t.failedBefore = true
	shuffle(waiting)
}

func shuffle(waiting []*namespace) {
	rand.Shuffle(len(waiting), func(i, j int) { waiting[i], waiting[j] = waiting[j], waiting[i] })
}
