// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package retention

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/storage"
	"example.io/coredump/pkg/storage/history"
)

// maxSelected is the number of records that the plan of a Sweep keeps in memory.
const maxSelected = 500_000

// Sweep handles the crash records of a Large inventory, one directory at a time: it lists them,
// updates the history, and thins them out. It only plans the removals by other rules, because
// Plan.Postpone needs the numbers of all directories.
type Sweep struct {
	// Histories has no Cluster if that is unknown. Otherwise, call its Update first.
	*Histories
	// Plan has a policy, a time and KeptBytes. Run sets its Crashes and Logs.
	Plan *Plan
	// Result counts the removals.
	Result *Result
	// Next is the directory with which Run begins. Run sets it to the first one for which it had no
	// time, or to "".
	Next string

	existing map[storage.CrashKey]*namespace
	dumpIDs  map[string]bool
	selected int
	logs     *logPlanner
}

// Run handles one directory after another, each for at most a quarter of the time of ctx. After two
// thirds of that time, it begins no further one. Its results are like those of Histories.Update.
func (s *Sweep) Run(ctx context.Context, inv *Inventory) (failed int, denied error) {
	all := s.prepare(inv)
	s.logs = newLogPlanner(s.Policy, s.Plan)
	defer s.logs.finish()
	late := countdown(timeLeft(ctx) / 3 * 2)
	limit := timeLeft(ctx) / 4
	for i, c := range all {
		if late() {
			s.Next = c.Dir()
			s.Unreached = len(all) - i
			return failed, denied
		}
		c.hasLogs = c.hasLogs || inv.logsUnknown
		switch _, err := within(ctx, limit, func(ctx context.Context) error { return s.directory(ctx, c) }); {
		case err == nil:
		case s.endsRun(ctx, err):
			return failed, err
		case errors.Is(err, storage.ErrDenied):
			denied = err
		default:
			klog.FromContext(ctx).Error(err, "[coredump] Failed to count or remove crash records; the next run continues", "key", c.Dir())
			failed++
		}
	}
	s.Next = ""
	return failed, denied
}

// prepare returns the directories in the order of this run.
func (s *Sweep) prepare(inv *Inventory) []*Crashes {
	s.dumpIDs = inv.dumpIDs()
	s.existing = map[storage.CrashKey]*namespace{}
	if s.Cluster != nil && !s.denied {
		all, _ := s.namespaces(inv)
		for _, ns := range all {
			ns.Crashes = inv.crashes(ns.Namespace, ns.Owner)
			s.existing[ns.CrashKey] = ns
		}
	}
	all := slices.SortedFunc(slices.Values(inv.Crashes), func(a, b *Crashes) int { return strings.Compare(a.Dir(), b.Dir()) })
	first := max(0, slices.IndexFunc(all, func(c *Crashes) bool { return c.Dir() >= s.Next }))
	return slices.Concat(all[first:], all[:first])
}

// directory handles the oldest records of a directory, as many as fit into a history.
func (s *Sweep) directory(ctx context.Context, c *Crashes) (err error) {
	defer func() {
		c.Records = nil
		c.logs = nil
	}()
	if err := c.list(ctx, s.Bucket, cmp.Or(s.Limits.MaxCrashes, history.MaxCrashes)); err != nil {
		return err
	}
	if c.hasLogs {
		if err := c.listLogs(ctx, s.Bucket); err != nil {
			return err // thinning could remove the only record with a log
		}
	}
	if ns := s.existing[c.CrashKey]; ns != nil {
		_, err = s.update(ctx, ns, ns.due(s.Limits.Now) || ns.hasLateRecord())
	}
	plan := &s.Plan.Crashes
	actions := (&planner{Policy: s.Plan.Policy, cluster: s.Cluster, plan: s.Plan}).crashes(c, s.dumpIDs)
	s.logs.directory(c, actions)
	c.Records = nil // frees memory for the next read of the history
	for i := range actions {
		if a := &actions[i]; a.thins() {
			err = errors.Join(err, s.thin(ctx, a))
		} else {
			s.limit(a)
		}
	}
	plan.Actions = slices.DeleteFunc(plan.Actions, CrashAction.empty)
	return err
}

// thin executes an action, and leaves only the number of its records in the plan.
func (s *Sweep) thin(ctx context.Context, a *CrashAction) (err error) {
	if !s.DryRun {
		err = (&executor{bucket: s.Bucket, policy: s.Plan.Policy, result: s.Result}).removeCrashes(ctx, *a)
	}
	a.omitted = CountCrashes([]CrashAction{*a})
	a.Records = nil
	return err
}

// limit leaves the records of an action that exceed maxSelected to later runs.
func (s *Sweep) limit(a *CrashAction) {
	n := min(len(a.Records), maxSelected-s.selected)
	for _, r := range a.Records[n:] {
		s.Plan.Crashes.Kept.add(int64(r.bytes))
		s.Plan.Crashes.excess.add(int64(r.bytes))
	}
	s.selected += n
	a.Records = slices.Clone(a.Records[:n])
}

// SplitAtSweep returns the actions to execute before and after a Sweep. Recent dumps wait, because
// they may have no crash record, and the history may not count them yet.
func (p *Plan) SplitAtSweep() (first, last []Action) {
	for _, a := range p.Actions {
		if a.Dump != nil && p.Now.Sub(a.Dump.Stored) < historyInterval {
			last = append(last, a)
		} else {
			first = append(first, a)
		}
	}
	return first, last
}
