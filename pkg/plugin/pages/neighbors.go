// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// SiblingLister is an optional interface of a Cluster. With it, the page of a crash has links to
// the previous and the next crash of its group.
type SiblingLister interface {
	// Siblings returns the newest records in the group of a crash. They can lack stacks.
	Siblings(ctx context.Context, c *v1alpha1.PodCrash) ([]v1alpha1.PodCrash, error)
}

// siblings returns the result of SiblingLister. The page of a crash is useful without it, so an
// error only shortens the list.
func (s *Server) siblings(ctx context.Context, c *v1alpha1.PodCrash) (all []v1alpha1.PodCrash) {
	if lister, ok := s.cluster.(SiblingLister); ok && c.Spec.Process.HasGroup() {
		all, _ = lister.Siblings(ctx, c)
	}
	return all
}

// neighbors returns links to the records before and after a crash in v.siblings, or nil.
func (v View) neighbors(c *v1alpha1.PodCrash) node {
	sorted := slices.SortedFunc(slices.Values(v.siblings), func(a, b v1alpha1.PodCrash) int {
		return cmp.Or(a.Spec.Process.Time.Compare(b.Spec.Process.Time.Time), strings.Compare(a.Name, b.Name))
	})
	i := slices.IndexFunc(sorted, func(other v1alpha1.PodCrash) bool { return other.Name == c.Name })
	if i < 0 || len(sorted) == 1 {
		return nil
	}
	link := func(i int, label string) node {
		if i < 0 || i == len(sorted) {
			return nil
		}
		return v.link(CrashPath(c.Namespace, sorted[i].Name), label)
	}
	return class("p", "neighbors", link(i-1, "← Previous crash"), link(i+1, "Next crash →"))
}
