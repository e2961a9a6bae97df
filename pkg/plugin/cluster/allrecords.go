// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/explain"
)

// AllRecords returns all crashes, heap dumps and collected files of a target, without stacks and
// sorted by time. One crash includes the heap dumps of its own run, and a group also the files of
// its runs. Unlike ListCrashes, AllRecords fails if any list fails.
func (s *Session) AllRecords(ctx context.Context, t Target) (records []Record, err error) {
	if err := s.RequirePermissions(ctx, s.Namespace, ListPermission); err != nil {
		return nil, err
	}
	switch {
	case t.Crash != "":
		var c *v1alpha1.PodCrash
		if c, err = s.Crash(ctx, s.Namespace, t.Crash); err == nil {
			records, err = s.withCompanions(ctx, []Record{{PodCrash: c}}, Target{Pod: c.Spec.PodName}, explain.IsHeapDumpOf)
		}
	case t.Group != "":
		if records, err = s.listRecords(ctx, t); err == nil && len(records) > 0 {
			records, err = s.withCompanions(ctx, records, Target{Workload: t.groupWorkload}, isHeapDumpOrFileOf)
		}
	default:
		records, err = s.listRecords(ctx, t)
	}
	SortRecords(records, "time")
	return records, err
}

// listRecords returns the crashes and the dumps that match a target. Either can exist alone.
func (s *Session) listRecords(ctx context.Context, t Target) ([]Record, error) {
	small := s.WithoutStacks()
	crashes, _, err := small.crashesSince(ctx, s.Namespace, t.Options(), time.Time{})
	if err != nil {
		return nil, err
	}
	dumps, err := small.listDumps(ctx, s.Namespace, t.Options())
	return withCrashes(dumps, crashes), err
}

// withCompanions returns the crashes, and the records of another target that belong to one of them.
func (s *Session) withCompanions(
	ctx context.Context, crashes []Record, among Target, belongs func(*v1alpha1.CoreDumpSpec, *v1alpha1.PodCrash) bool,
) ([]Record, error) {
	others, err := s.listRecords(ctx, among)
	return withCrashes(crashes, slices.DeleteFunc(others, func(d Record) bool {
		return !crash.IsCompanion(&d.Spec) || !slices.ContainsFunc(crashes, func(c Record) bool {
			return !c.Spec.Process.Snapshot && belongs(&d.Spec, c.PodCrash)
		})
	})), err
}

func isHeapDumpOrFileOf(d *v1alpha1.CoreDumpSpec, c *v1alpha1.PodCrash) bool {
	return explain.IsHeapDumpOf(d, c) || d.DumpKind() == v1alpha1.KindFile && explain.AccompaniesCrash(d, c)
}
