// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package symbolize

import (
	"context"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/cluster"
)

// KeyOf returns the key that a group would have if its program were not stripped. example is the
// result of Resolver.Group, and is changed. Without the name of the bug, the key is that of g.
func KeyOf(g *v1alpha1.CrashGroup, example *v1alpha1.PodCrash) v1alpha1.CrashGroupKey {
	if example == nil || !crash.NamesBug(g.Status.Frames) {
		return v1alpha1.CrashGroupKey{Signature: g.Spec.Signature}
	}
	crash.SetGroup(example)
	return crash.Group(example)
}

// JoinBuilds returns the groups of a workload, each with the past of the others that have the same
// bug. Each build of a stripped program has its own groups. keys contains KeyOf for each group.
func JoinBuilds(groups []v1alpha1.CrashGroup, keys []v1alpha1.CrashGroupKey) []v1alpha1.CrashGroup {
	// belongsTo reports whether a node would have put the crashes of i into j, if it had the
	// symbols.
	belongsTo := func(i, j int) bool {
		stored := groups[j].Spec.Signature
		return keys[i].Signature == stored || slices.Contains(keys[i].EarlierSignatures, stored)
	}
	joined := slices.Clone(groups)
	for i := range groups {
		var same []*v1alpha1.CrashGroup
		for j := range groups {
			sameBug := keys[i].Signature == keys[j].Signature || belongsTo(i, j) || belongsTo(j, i)
			if i != j && sameBug && !slices.Contains(groups[i].Status.RelatedGroups, groups[j].Name) {
				same = append(same, &groups[j])
			}
		}
		if same != nil {
			joined[i] = *crashgroup.Inherit(&groups[i], same...)
		}
	}
	return joined
}

// Connect makes a session apply JoinBuilds to the groups that it finds. Their stacks stay without
// names. Otherwise a version would seem to lack a bug if only its symbols are missing.
func (r *Resolver) Connect(s *cluster.Session) {
	if r == nil {
		return
	}
	s.JoinGroups = func(ctx context.Context, all []v1alpha1.CrashGroup) {
		byProgram := map[[3]string][]int{}
		for i, g := range all {
			program := [3]string{g.Namespace, g.Spec.Workload, g.Spec.Program}
			byProgram[program] = append(byProgram[program], i)
		}
		for _, indexes := range byProgram {
			if len(indexes) < 2 {
				continue
			}
			var groups []v1alpha1.CrashGroup
			var keys []v1alpha1.CrashGroupKey
			for _, i := range indexes {
				groups = append(groups, all[i])
				keys = append(keys, r.key(ctx, s, all[i]))
			}
			for i, g := range JoinBuilds(groups, keys) {
				all[indexes[i]] = g
			}
		}
	}
}

// key returns KeyOf for a group. It remembers the result, because a watch repeats its list.
func (r *Resolver) key(ctx context.Context, s *cluster.Session, g v1alpha1.CrashGroup) v1alpha1.CrashGroupKey {
	name := g.Namespace + "/" + g.Name
	r.mu.Lock()
	key, known := r.keys[name]
	r.mu.Unlock()
	if known {
		return key
	}
	key = KeyOf(&g, r.Group(ctx, s, &g))
	if ctx.Err() == nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.keys[name] = key
	}
	return key
}
