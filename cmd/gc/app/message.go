// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"example.io/coredump/pkg/retention"
	"example.io/coredump/pkg/util/gcresult"
	"example.io/coredump/pkg/util/safetext"
	"example.io/coredump/pkg/util/words"
)

// describe returns the result of a prune. err is the error that has ended it early.
func (r *run) describe(err error) (result gcresult.Result) {
	if !r.dryRun && r.scanned {
		result.SetHolds(r.inventory.Holds.Names())
	}
	if !r.dryRun && r.hidden != nil {
		result.HiddenNamespaces = new(len(r.hidden))
	}
	switch {
	case err != nil:
		result.Message = "Failed to finish: " + safetext.Line(err.Error(), maxLine) + "."
	case r.dryRun:
		result.Proceed = true
		if len(r.decision.Confirmable) > 0 || r.plan.HasPostponed() {
			result.Confirm = r.decision.Code
		}
		result.Message = strings.TrimSpace(r.problem() + " " + r.wouldDo())
	default:
		result.Message = strings.TrimSpace(cmp.Or(r.waits(), r.problem()) + " " + r.hasDone())
	}
	return result
}

// waits says what a confirmation would end, if that lets the run fail.
func (r *run) waits() string {
	switch d := r.decision; {
	case len(d.Lowered) > 0:
		return "A lowered limit waits for 3 days; restore it, or confirm it with " + confirmedPrune + "."
	case len(d.Overruled) > 0 && r.cluster == nil:
		return "The higher limits of a cluster apply, because gc does not know its own cluster."
	case r.plan.HasPostponed():
		return "A large removal waits for 3 days; check the limits, or confirm it with " + confirmedPrune + "."
	}
	return ""
}

// problem returns the main other reason for which the run is incomplete, if there is one.
func (r *run) problem() string {
	switch {
	case len(r.holds.unknown) > 0:
		return fmt.Sprintf("The hold of %s is not saved, because %v.", enumerate(r.holds.unknown), retention.ErrUnknownName)
	case r.holds.err != nil:
		return "A hold is not saved in the store."
	case len(r.decision.Overruled) > 0 && r.cluster != nil:
		return "The higher limits of the cluster " + r.decision.Overruled[0].ClusterUID + " apply."
	case len(r.result.Failed) > 0, r.result.FailedCrashes.N > 0, r.result.FailedLogs.N > 0, r.removalDenied:
		return "Some removals have failed."
	case len(r.skipped) > 0:
		return fmt.Sprintf("The rule %s was skipped because of an error.", r.skipped[0])
	case r.plan.Overflows():
		return "Held dumps take more than half of --max-bytes."
	case r.unsaved:
		return "The state is not saved in the store."
	case r.metricsLost:
		return "The metrics were not delivered."
	}
	return ""
}

// wouldDo says what the prune of a dry run does after a confirmation.
func (r *run) wouldDo() string {
	p := r.plan
	crashes, logs := slices.Concat(p.Crashes.Actions, p.Crashes.Postponed), slices.Concat(p.Logs.Actions, p.Logs.Postponed)
	objects := objectCounts(countDumps(slices.Concat(p.Actions, p.Postponed)),
		retention.CountCrashes(crashes).N, retention.CountLogs(crashes)+retention.CountLogs(logs))
	if limits := r.confirmableLimits(); limits != "" {
		return "Would confirm " + limits + ", and remove " + objects + "."
	}
	return "Would remove " + objects + "."
}

func (r *run) hasDone() string {
	objects := objectCounts(r.result.RemovedDumps, r.result.RemovedCrashes.N, r.result.RemovedLogs)
	if limits := r.confirmableLimits(); limits != "" && r.confirm != "" {
		return "Confirmed " + limits + ", and removed " + objects + "."
	}
	return "Removed " + objects + "."
}

// confirmableLimits returns a text such as "2 lowered limits", or "" if there is none.
func (r *run) confirmableLimits() string {
	n := 0
	for _, d := range r.decision.Confirmable {
		n += len(d.Limits)
	}
	if n == 0 {
		return ""
	}
	return words.Count(n, "lowered limit")
}

func countDumps(actions []retention.Action) (n int) {
	for _, a := range actions {
		if a.RemovesDump() {
			n++
		}
	}
	return n
}

// objectCounts returns a text such as "12 dumps" or "0 dumps, 3 crash records".
func objectCounts(dumps, records, logs int) string {
	text := words.Count(dumps, "dump")
	if records > 0 {
		text += ", " + words.Count(records, "crash record")
	}
	if logs > 0 {
		text += ", " + words.Count(logs, "log")
	}
	return text
}
