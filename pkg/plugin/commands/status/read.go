// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/installed"
)

// installation contains the objects that decide the verdict. Its session has their namespace.
type installation struct {
	*cluster.Session
	now          time.Time
	apiService   *installed.APIService // nil if it does not exist
	nodes        []*corev1.Node
	nodeEvents   []*corev1.Event
	pods         []*corev1.Pod
	daemonSets   []*appsv1.DaemonSet
	deployments  []*appsv1.Deployment
	statefulSets []*appsv1.StatefulSet
	cronJobs     []*batchv1.CronJob
	jobs         []*batchv1.Job
}

// read returns the installation. It fails if there is none, or if any list fails, because each can
// hide a problem.
func read(ctx context.Context, s *cluster.Session) (*installation, error) {
	namespace, service, err := installed.Find(ctx, s)
	if err != nil {
		return nil, err
	}
	in := &installation{Session: s.In(namespace), apiService: service}
	var g errgroup.Group
	own := s.Objects(in.Namespace)
	g.Go(list(ctx, "nodes", &in.nodes, own.Nodes))
	g.Go(list(ctx, "pods", &in.pods, own.Pods))
	g.Go(list(ctx, "DaemonSets", &in.daemonSets, own.DaemonSets))
	g.Go(list(ctx, "Deployments", &in.deployments, own.Deployments))
	g.Go(list(ctx, "StatefulSets", &in.statefulSets, own.StatefulSets))
	g.Go(list(ctx, "CronJobs", &in.cronJobs, own.CronJobs))
	g.Go(list(ctx, "Jobs", &in.jobs, own.Jobs))
	g.Go(list(ctx, "Events", new([]*corev1.Event), own.Warnings)) // the session keeps them for package triage
	g.Go(list(ctx, "the Events of nodes", &in.nodeEvents, s.Objects(metav1.NamespaceDefault).Warnings))
	err = g.Wait()
	in.now = s.Now()
	return in, err
}

// list returns a function that stores the result of a request.
func list[T any](ctx context.Context, what string, into *T, request func(context.Context) (T, error)) func() error {
	return func() (err error) {
		if *into, err = request(ctx); err != nil {
			return fmt.Errorf("list %s: %w", what, err)
		}
		return nil
	}
}

func ownedBy[T metav1.Object](all []T, owner metav1.Object) []T {
	return slices.DeleteFunc(slices.Clone(all), func(o T) bool { return !metav1.IsControlledBy(o, owner) })
}
