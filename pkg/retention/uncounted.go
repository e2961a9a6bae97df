// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"context"
	"errors"
	"slices"
	"time"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
	"example.io/coredump/pkg/util/duration"
)

// If a dump has no crash record, only the history remembers its crash after the removal. Such a
// dump therefore waits for Sweep.Run. After a temporary error of its history, it stays for a
// further run, but not for more than RemovalDelay, because the limits of the bucket must apply.

// split returns the actions that can precede Run, and sets s.waiting to the others. It takes at
// most a twelfth of the time of ctx.
func (s *Sweep) split(ctx context.Context, actions []Action) (first []Action) {
	ctx, cancel := context.WithTimeout(ctx, timeLeft(ctx)/12)
	defer cancel()
	selected := map[*Dump]bool{}
	for _, a := range actions {
		selected[a.Dump] = true
	}
	uncounted := map[*Dump]bool{}
	for _, ns := range s.existing {
		dumps := slices.DeleteFunc(ns.withoutRecord(), func(d *Dump) bool { return !selected[d] })
		if len(dumps) == 0 {
			continue
		}
		counted, err := history.Read(ctx, s.Bucket, ns.Namespace, ns.Owner, ns.last()) // Run reports the error
		for _, d := range dumps {
			uncounted[d] = err != nil || !counted.Contains(d.ID)
		}
	}
	for _, a := range actions {
		if uncounted[a.Dump] {
			s.waiting = append(s.waiting, a)
		} else {
			first = append(first, a)
		}
	}
	return first
}

// keepDumps keeps the dumps without a record in this run, unless the history has been stuck for
// RemovalDelay. counted is nil if it is unknown which of them the history contains.
func (s *Sweep) keepDumps(ns *namespace, counted *history.History) {
	if ns == nil || s.Limits.Now.Sub(s.lastProgress(ns)) >= RemovalDelay {
		return
	}
	for _, d := range ns.withoutRecord() {
		d.keep = counted == nil || !counted.Contains(d.ID)
	}
}

// lastProgress returns when the history of a namespace was saved. Without a history, it returns
// when gc could first have saved one for a dump.
func (s *Sweep) lastProgress(ns *namespace) time.Time {
	if len(ns.History) > 0 || len(ns.dumps) == 0 {
		return ns.last().LastModified
	}
	oldest := slices.MinFunc(ns.dumps, func(a, b *Dump) int { return a.Stored.Compare(b.Stored) })
	return duration.Later(s.since, oldest.Stored)
}

// isTemporary reports whether the next run can succeed after an error. A store that refuses writes
// may be full, and only removals help then.
func isTemporary(err error) bool {
	transient := errors.Is(err, storage.ErrChanged) || errors.Is(err, storage.ErrUnavailable) ||
		errors.Is(err, context.DeadlineExceeded)
	return transient && !errors.Is(err, storage.ErrRefused)
}

// unblocked returns the waiting actions, except those that keepDumps has blocked. It removes these
// from s.dumpPlan, which then counts their dumps as kept.
func (s *Sweep) unblocked() (last []Action) {
	kept := map[*Dump]bool{}
	for _, a := range s.waiting {
		if a.Dump.keep {
			kept[a.Dump] = true
			s.dumpPlan.Kept.add(a.Bytes())
		} else {
			last = append(last, a)
		}
	}
	s.dumpPlan.Actions = slices.DeleteFunc(s.dumpPlan.Actions, func(a Action) bool { return kept[a.Dump] })
	return last
}
