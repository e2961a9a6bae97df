// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package generic

import (
	"cmp"
	"context"

	"k8s.io/apiserver/pkg/warning"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/registry/apistatus"
	"example.io/coredump/pkg/storage"
)

// Neighbors finds the records that a list for one workload does not need. history.Reader implements
// it.
type Neighbors interface {
	Neighbors(ctx context.Context, namespace, uid, workload string) (func(storage.Object) bool, error)
}

// omissions returns what the list of a request can leave out.
func (s *Store[T]) omissions(ctx context.Context, q Query) (*storage.Omissions, error) {
	partial, err := parameter(ctx, v1alpha1.ParamPartial, false)
	if err != nil {
		return nil, err
	}
	return &storage.Omissions{
		Partial:  partial && q.Scope.Namespace == "",
		Unneeded: s.neighbors(ctx, q),
		Skipped: func(namespace string, reason error) {
			warning.AddWarning(ctx, "", v1alpha1.SkippedWarning+namespace+": "+apistatus.WhySkipped(reason))
		},
	}, nil
}

// neighbors returns storage.Omissions.Unneeded. It is nil after an error: the list then reads all
// records, and gets the errors that matter.
func (s *Store[T]) neighbors(ctx context.Context, q Query) func(storage.Object) bool {
	workload := cmp.Or(q.Field("status.workload"), crashgroup.WorkloadOfName(q.Field("status.group")))
	if owner := q.Field("spec.owner.name"); owner != "" {
		workload = cmp.Or(workload, crashgroup.AnyKind(owner))
	}
	if s.Neighbors == nil || workload == "" || q.Scope.Namespace == "" || q.Scope.Pod != "" {
		return nil
	}
	uid, err := s.Access.NamespaceUID(ctx, q.Scope.Namespace)
	if err != nil || uid == "" {
		return nil
	}
	isNeighbor, _ := s.Neighbors.Neighbors(ctx, q.Scope.Namespace, uid, workload)
	return isNeighbor
}
