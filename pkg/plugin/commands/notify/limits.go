// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"
)

// maxEvents is the number of events of a namespace within the window that get their own alerts.
const maxEvents = 10

// usage says for which limit an event counts, and from when. Each combination of period, plain and
// badVersion has a separate limit of maxEvents. So plain exits, which few people receive, cannot
// use up the alerts of other crashes, and an outage cannot hide a bad version.
type usage struct {
	period            period
	plain, badVersion bool
	start             time.Time
}

func (e event) usage() usage { return usage{e.period, e.plain, e.isBadVersion(), e.start} }

// isNear reports whether two events reach the same people at about the same time. It ignores
// badVersion, because the alert about a bad version also replaces an uncertain one about its
// workload. Only the count in limit compares that field.
func (u usage) isNear(o usage) bool {
	return u.period == o.period && u.plain == o.plain && u.start.Sub(o.start).Abs() < window
}

// unmatched returns the usage of the alerts that have no event any more, for example because their
// workloads were not among the maxHistories.
func unmatched(sent map[string]alert, events []event) (all []usage) {
	sent = maps.Clone(sent)
	for _, e := range events {
		delete(sent, e.key())
	}
	for _, a := range sent {
		all = append(all, a.usage)
	}
	return all
}

// limit divides the events of a namespace into those with their own alerts, and those for a
// summary. It drops an uncertain event that follows another one of its workload within the window,
// unless it reports a loop.
//
// Events that were sent come first, so that a late record cannot exceed the limits.
func limit(events []event, sent map[string]alert) (single, summarized []event) {
	unsent := func(e event) int {
		if hasKey(sent, e) {
			return 0
		}
		return 1
	}
	slices.SortFunc(events, func(a, b event) int {
		return cmp.Or(unsent(a)-unsent(b), a.start.Compare(b.start), cmp.Compare(a.Name, b.Name))
	})
	kept := unmatched(sent, events)
	for i, e := range events {
		u := e.usage()
		covers := func(o event) bool { return o.Spec.Workload == e.Spec.Workload && u.isNear(o.usage()) }
		if e.reason == uncertain && e.loopBegan.IsZero() && slices.ContainsFunc(events[:i], covers) {
			continue
		}
		others := 0
		for _, o := range kept {
			if u.isNear(o) && u.badVersion == o.badVersion {
				others++
			}
		}
		kept = append(kept, u)
		if others < maxEvents {
			single = append(single, e)
		} else {
			summarized = append(summarized, e)
		}
	}
	return single, summarized
}
