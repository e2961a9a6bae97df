// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/crashloop"
	"example.io/coredump/pkg/crash/timeline"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/pkg/util/duration"
)

const (
	// maxHistory limits the records of a history, and historyPage the records of a request.
	maxHistory  = 500
	historyPage = 100
	// maxJudged limits the workloads whose histories a list reads, and judgeTimeout their time.
	maxJudged    = 10
	judgeTimeout = 5 * time.Second
)

// History returns the recent crashes of a workload, without their stacks. groups are all its
// groups.
func (s *Session) History(ctx context.Context, namespace, workload string, groups []*v1alpha1.CrashGroup) (*crashloop.History, error) {
	small := *s
	small.WithoutStacks = true
	now := s.App.Now()
	since := now.Add(-crashloop.Horizon)
	o := (&Target{Workload: workload}).Options()
	first := now
	var count int64
	for _, g := range groups {
		first = duration.Earlier(first, g.Status.FirstTime.Time)
		count += g.Status.Count
	}
	var records []v1alpha1.PodCrash
	size := min(count, historyPage) // the server searches until a page is full
	err := eachPage(ctx, o, size, small.crashPages(namespace), func(page *v1alpha1.PodCrashList) (more bool) {
		for _, c := range page.Items { // the newest first
			if len(records) == maxHistory {
				since = duration.Later(since, c.Spec.Process.Time.Time)
			}
			if !c.Spec.Process.Time.After(since) {
				return false
			}
			records = append(records, c)
		}
		return len(records) == 0 || records[len(records)-1].Spec.Process.Time.After(first)
	})
	if err != nil {
		return nil, err
	}
	return crashloop.New(records, since, groups, now), nil
}

// judgeRollouts calls rollout.Workload.Judge for the wanted groups with recent crashes, if their
// workload has had a recent rollout. Groups keep their claims if their records cannot be read.
func (s *Session) judgeRollouts(
	ctx context.Context, workloads []*rollout.Workload, groups []v1alpha1.CrashGroup, wanted func(*v1alpha1.CrashGroup) bool,
) {
	ctx, cancel := context.WithTimeout(ctx, judgeTimeout)
	defer cancel()
	now := s.App.Now()
	recent := func(g *v1alpha1.CrashGroup) bool {
		return wanted(g) && now.Sub(g.Status.LastTime.Time) < crashloop.Horizon
	}
	byWorkload := groupsByWorkload(groups)
	workloads = slices.DeleteFunc(slices.Clone(workloads), func(w *rollout.Workload) bool {
		rolledOut := w.Current != nil && len(w.Versions) > 1 && now.Sub(w.Current.Started) <= crashgroup.IntroducedFor
		return !rolledOut || !slices.ContainsFunc(byWorkload[workloadKey{w.Namespace, w.Name}], recent)
	})
	slices.SortFunc(workloads, func(a, b *rollout.Workload) int { return b.Current.Started.Compare(a.Current.Started) })
	var readers sync.WaitGroup
	for _, w := range workloads[:min(len(workloads), maxJudged)] {
		readers.Go(func() {
			own := byWorkload[workloadKey{w.Namespace, w.Name}]
			h, err := s.History(ctx, w.Namespace, w.Name, own)
			if err != nil {
				return
			}
			t := timeline.New(&w.Workload, own, now)
			for _, g := range own {
				w.Judge(t, g, h.Onset(g, now), now)
			}
		})
	}
	readers.Wait()
}
