// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"context"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/plugin/rollout"
)

// inheritPrimary adds the past of Flagger's primary to the groups of its workload.
func (s *Session) inheritPrimary(ctx context.Context, w *rollout.Workload, groups []*v1alpha1.CrashGroup) error {
	if w.Primary == nil || len(groups) == 0 {
		return nil
	}
	stable, err := s.WorkloadGroups(ctx, w.Namespace, w.Primary.Name)
	for _, g := range groups {
		for i := range stable {
			if p := &stable[i]; p.Spec.Signature == g.Spec.Signature && !slices.Contains(g.Status.RelatedGroups, p.Name) {
				*g = *crashgroup.Inherit(g, p)
			}
		}
	}
	return err
}
