// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"context"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// Read returns the workloads of a namespace, or of all namespaces if it is empty. The role view
// contains the permissions that it needs. If it returns an error, it also returns the workloads
// that it could read before.
func Read(ctx context.Context, c kubernetes.Interface, namespace string) (all []*Workload, err error) {
	defer func() { linkPrimaries(all) }()
	apps := c.AppsV1()
	o := metav1.ListOptions{}
	sets, err := apps.ReplicaSets(namespace).List(ctx, o)
	if err != nil {
		return nil, err
	}
	deployments, err := apps.Deployments(namespace).List(ctx, o)
	if err != nil {
		return nil, err
	}
	for i := range deployments.Items {
		d := &deployments.Items[i]
		all = append(all, ofDeployment(d, owned(sets.Items, d)))
	}
	revisions, err := apps.ControllerRevisions(namespace).List(ctx, o)
	if err != nil {
		return all, err
	}
	statefulSets, err := apps.StatefulSets(namespace).List(ctx, o)
	if err != nil {
		return all, err
	}
	for i := range statefulSets.Items {
		s := &statefulSets.Items[i]
		all = append(all, ofStatefulSet(s, owned(revisions.Items, s)))
	}
	daemonSets, err := apps.DaemonSets(namespace).List(ctx, o)
	if err != nil {
		return all, err
	}
	for i := range daemonSets.Items {
		d := &daemonSets.Items[i]
		all = append(all, ofDaemonSet(d, owned(revisions.Items, d)))
	}
	if !slices.ContainsFunc(sets.Items, func(s appsv1.ReplicaSet) bool { return s.Labels[argoLabel] != "" }) {
		return all, nil
	}
	rollouts, err := readArgo(ctx, c, namespace)
	for i := range rollouts {
		r := &rollouts[i]
		all = append(all, ofArgo(r, owned(sets.Items, r)))
	}
	return all, err
}

// object is a pointer to a T with metadata.
type object[T any] interface {
	*T
	metav1.Object
}

// owned returns the objects that belong to a controller.
func owned[T any, P object[T]](all []T, controller metav1.Object) (found []T) {
	for i := range all {
		if metav1.IsControlledBy(P(&all[i]), controller) {
			found = append(found, all[i])
		}
	}
	return found
}
