// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"context"
	"slices"
	"sync"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"example.io/coredump/pkg/plugin/objects"
)

// Read returns the workloads of a namespace, or of all namespaces if it is empty. The role view
// contains the permissions that it needs. If it returns an error, it also returns the workloads
// that it could read.
func Read(ctx context.Context, c kubernetes.Interface, namespace string) ([]*Workload, error) {
	return From(ctx, objects.Lists{Client: c, Namespace: namespace})
}

// From is like Read, with lists that others can share. The caller owns the workloads.
//
// It sends two rounds of requests: first for the versions, and then for their controllers. If a
// controller were older than its versions, gate would misjudge a rollback.
func From(ctx context.Context, l objects.Lists) ([]*Workload, error) {
	var sets []*appsv1.ReplicaSet
	var revisions []*appsv1.ControllerRevision
	var setsErr, revisionsErr error
	var round sync.WaitGroup
	round.Go(func() { sets, setsErr = l.ReplicaSets(ctx) })
	round.Go(func() { revisions, revisionsErr = l.ControllerRevisions(ctx) })
	round.Wait()
	if setsErr != nil {
		return nil, setsErr
	}

	kinds := []reader{readerOf(l.Deployments, sets, ofDeployment)}
	if revisionsErr == nil {
		kinds = append(kinds, readerOf(l.StatefulSets, revisions, ofStatefulSet), readerOf(l.DaemonSets, revisions, ofDaemonSet))
	}
	if slices.ContainsFunc(sets, func(s *appsv1.ReplicaSet) bool { return s.Labels[argoLabel] != "" }) {
		kinds = append(kinds, readerOf(argoRollouts(l), sets, ofArgo))
	}
	workloads := make([][]*Workload, len(kinds))
	errs := make([]error, len(kinds))
	for i, read := range kinds {
		round.Go(func() { workloads[i], errs[i] = read(ctx) })
	}
	round.Wait()
	all := slices.Concat(workloads...)
	linkPrimaries(all)
	return all, cmp.Or(revisionsErr, cmp.Or(errs...))
}

// reader returns the workloads of one kind.
type reader func(context.Context) ([]*Workload, error)

// readerOf returns a reader that lists controllers, and converts each one with its versions.
func readerOf[C metav1.Object, T any, P object[T]](
	list func(context.Context) ([]C, error), versions []P, convert func(C, []T) *Workload,
) reader {
	return func(ctx context.Context) (all []*Workload, err error) {
		controllers, err := list(ctx)
		for _, c := range controllers {
			all = append(all, convert(c, owned(versions, c)))
		}
		return all, err
	}
}

// argoRollouts returns the function that lists the Rollouts of Argo, like a method of l.
func argoRollouts(l objects.Lists) func(context.Context) ([]*argoRollout, error) {
	return func(ctx context.Context) ([]*argoRollout, error) {
		return l.Memo.Once("rollouts "+l.Namespace, func() ([]*argoRollout, error) {
			return readArgo(ctx, l.Client, l.Namespace)
		})
	}
}

// object is a pointer to a T with metadata.
type object[T any] interface {
	*T
	metav1.Object
}

// owned returns the objects that belong to a controller.
func owned[T any, P object[T]](all []P, controller metav1.Object) (found []T) {
	for _, o := range all {
		if metav1.IsControlledBy(o, controller) {
			found = append(found, *o)
		}
	}
	return found
}
