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
	"example.io/coredump/pkg/util/words"
)

// describe returns the result of a prune. err is the error that has ended it early.
func (r *prune) describe(err error) (result gcresult.Result) {
	if !r.dryRun && r.scanned {
		result.SetHolds(r.inventory.Holds.Names())
	}
	if !r.dryRun && r.hidden != nil {
		result.HiddenNamespaces = new(len(r.hidden))
	}
	waits, others := r.shortfalls()
	switch {
	case err != nil:
		result.Message = failureMessage(err)
	case r.dryRun:
		result.Proceed = true
		if len(r.decision.Confirmable) > 0 || r.plan.HasPostponed() {
			result.Confirm = r.decision.Code
		}
		result.Message = strings.TrimSpace(cmp.Or(others...) + " " + r.wouldDo())
	default:
		result.Message = strings.TrimSpace(cmp.Or(strings.Join(waits, " "), cmp.Or(others...)) + " " + r.hasDone())
	}
	return result
}

// shortfalls returns the reasons for which a finished prune exits with 1, the main one first. A
// confirmation ends the waits.
func (r *prune) shortfalls() (waits, others []string) {
	add := func(to *[]string, applies bool, text string) {
		if applies {
			*to = append(*to, text)
		}
	}
	d, removals := r.decision, r.result
	add(&waits, len(d.Lowered) > 0, loweredLimitWaits+".")
	add(&waits, len(d.Overruled) > 0 && r.cluster == nil, "The higher limits of a cluster apply, because gc does not know its own cluster.")
	add(&waits, r.plan.HasPostponed(), "A large removal waits for 3 days; check the limits, or confirm it with "+confirmedPrune+".")
	add(&others, r.policy.AgesUnknown, "The store's clock is unknown or differs from gc's, so gc removes nothing by age.")
	add(&others, len(r.holds.unknown) > 0, fmt.Sprintf("The hold of %s is not saved, because %v.", enumerate(r.holds.unknown), retention.ErrUnknownName))
	add(&others, r.holds.err != nil, "A hold is not saved in the store.")
	add(&others, len(d.Overruled) > 0 && r.cluster != nil, "The higher limits of another cluster apply.")
	add(&others, len(removals.Failed)+removals.FailedCrashes.N+removals.FailedLogs.N > 0 || r.removalDenied, "Some removals have failed.")
	add(&others, len(r.skipped) > 0, fmt.Sprintf("The rules %v were skipped because of an error.", r.skipped))
	add(&others, r.plan.HoldsExceedHalf(), "Held dumps take more than half of --max-bytes.")
	add(&others, r.unsaved, "The state is not saved in the store.")
	add(&others, r.metricsLost, "The metrics were not delivered.")
	return waits, others
}

// wouldDo says what the prune of a dry run does after a confirmation.
func (r *prune) wouldDo() string {
	p := r.plan
	crashes, logs := slices.Concat(p.Crashes.Actions, p.Crashes.Postponed), slices.Concat(p.Logs.Actions, p.Logs.Postponed)
	objects := objectCounts(countDumps(slices.Concat(p.Actions, p.Postponed)),
		retention.CountCrashes(crashes).N, retention.CountLogs(crashes)+retention.CountLogs(logs))
	if confirmed := r.confirmableLimits(); confirmed != "" {
		if p.HasPostponed() {
			confirmed += " and a large removal"
		}
		return "Would confirm " + confirmed + ", and remove " + objects + "."
	}
	return "Would remove " + objects + "."
}

func (r *prune) hasDone() string {
	objects := objectCounts(r.result.RemovedDumps, r.result.RemovedCrashes.N, r.result.RemovedLogs)
	if limits := r.confirmableLimits(); limits != "" && r.confirm != "" && !r.policy.AgesUnknown && !r.unsaved {
		return "Confirmed " + limits + ", and removed " + objects + "."
	}
	return "Removed " + objects + "."
}

// confirmableLimits returns a text such as "2 lowered limits", or "" if there is none.
func (r *prune) confirmableLimits() string {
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
