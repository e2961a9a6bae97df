// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/podstate"
	"example.io/coredump/pkg/plugin/rollout"
)

// newPods returns the pods that fail or start, if they all belong to a version without a ready pod,
// and all ready pods are older.
func (s *State) newPods() []*corev1.Pod {
	pods := slices.Concat(s.failing, s.starting)
	if len(pods) == 0 || podstate.Revision(pods[0]) == "" {
		return nil
	}
	same := func(p *corev1.Pod) bool { return podstate.Revision(p) == podstate.Revision(pods[0]) }
	notOld := func(p *corev1.Pod) bool { return same(p) || pods[0].CreationTimestamp.Before(&p.CreationTimestamp) }
	if len(filter(pods, same)) < len(pods) || slices.ContainsFunc(s.ready, notOld) {
		return nil
	}
	return pods
}

// Whole returns the state of the workload if s describes one of its pods, or else s.
func (s *State) Whole() *State { return cmp.Or(s.whole, s) }

// Rollout assesses a failure without its records. It blames a version only if its container has
// never started, or if the pods before it still work. An outage of another workload blames none.
func (s *State) Rollout(ctx context.Context, session *cluster.Session) rollout.Judgment {
	whole := s.Whole()
	pods := whole.newPods()
	proven := s.neverStarted || len(whole.ready) > 0
	if s.Status != Failing || len(s.failing) == 0 || pods == nil || !proven || s.Cause() != nil {
		return rollout.Judgment{}
	}
	w := whole.versions(ctx, session)
	if w == nil {
		return rollout.Judgment{}
	}
	return rollout.Assess(w, nil, nil, session.Now()).OfPods(pods)
}

// versions returns the versions of a workload with a recent rollout, or else nil.
func (s *State) versions(ctx context.Context, session *cluster.Session) *rollout.Workload {
	if !s.changed {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	all, err := rollout.From(ctx, session.Objects(s.Namespace))
	for _, w := range all {
		if w.Name == s.Workload && w.RolledOutRecently(session.Now()) {
			session.AddDumps(ctx, w)
			return w
		}
	}
	session.Failed(cluster.PartVersions, err)
	return nil
}

// noteVersion sets BeganWith. Like the answer about one workload, it prefers the records.
func (r *reader) noteVersion(ctx context.Context, w *workload) {
	var groups []*v1alpha1.CrashGroup
	for _, g := range r.groupsOf(w) {
		groups = append(groups, g.DeepCopy())
	}
	slices.SortFunc(groups, crashgroup.NewestFirst)
	var j rollout.Judgment
	hasRecords := w.Crashes || w.Reason == keepsBeingEvicted
	if recorded := hasRecords && groups != nil && !groups[0].Status.LastTime.Before(&w.finding.pod.CreationTimestamp); !recorded {
		j = w.Rollout(ctx, r.Session)
	} else if versions := w.versions(ctx, r.Session); versions != nil {
		versions.UpdateClaims(groups, r.now)
		j = r.Assess(ctx, versions, groups).Of(groups[0], r.now)
	}
	if j.Verdict == rollout.Blamed {
		w.BeganWith = cli.Line(j.Change.Version)
	}
}
