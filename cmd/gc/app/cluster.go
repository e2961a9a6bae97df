// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package app

import (
	"context"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/tools/pager"

	"example.io/coredump/pkg/retention"
)

// clusterTimeout limits the time to list the namespaces. Without them, gc applies the other rules.
const clusterTimeout = time.Minute

// describeCluster returns the namespaces and the UID of the cluster. It returns an error if the
// list does not contain kube-system, because other namespaces may then be missing too and would
// count as deleted.
func (a *App) describeCluster(ctx context.Context, opts *options) (*retention.Cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, clusterTimeout)
	defer cancel()
	client, err := a.Client(opts.kubeconfig)
	if err != nil {
		return nil, fmt.Errorf("list namespaces: %w", err)
	}
	namespaces := map[string]retention.Namespace{}
	list := pager.New(func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
		return client.CoreV1().Namespaces().List(ctx, opts)
	})
	err = list.EachListItem(ctx, metav1.ListOptions{}, func(obj runtime.Object) error {
		ns := obj.(*corev1.Namespace)
		namespaces[ns.Name] = retention.Namespace{UID: string(ns.UID), Created: ns.CreationTimestamp.Time}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("list namespaces: %w", err)
	}
	system, ok := namespaces[metav1.NamespaceSystem]
	if !ok || system.UID == "" {
		return nil, fmt.Errorf("list namespaces: %s is missing in the list of %d namespaces, which therefore seems incomplete",
			metav1.NamespaceSystem, len(namespaces))
	}
	return &retention.Cluster{UID: system.UID, Name: opts.clusterName, Namespaces: namespaces}, nil
}
