// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package objects lists the objects of Kubernetes. The parts of an answer share these lists, so
// that they describe the same moment and repeat no request.
package objects

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/pager"
)

// Memo keeps the results of requests. The zero value is empty. It is safe for concurrent use.
type Memo struct{ results sync.Map }

// Once returns the result of the first read with a key, including its error. If m is nil, it always
// calls read.
func (m *Memo) Once[T any](key string, read func() (T, error)) (T, error) {
	if m == nil {
		return read()
	}
	first, _ := m.results.LoadOrStore(key, sync.OnceValues(read))
	return first.(func() (T, error))()
}

// Lists reads the objects of a namespace, or of all if Namespace is empty. With a Memo, it reads
// each list at its first use, and callers must not modify the results.
type Lists struct {
	Client    kubernetes.Interface
	Namespace string
	Memo      *Memo
	// PageTimeout limits the wait for each page of a list, unless it is 0. The error then wraps
	// context.DeadlineExceeded.
	PageTimeout time.Duration
}

const (
	paged = 500
	// whole requests a list in one response, so that a limit of responses also limits the list.
	whole = 0
)

// Pods returns the pods.
func (l Lists) Pods(ctx context.Context) ([]*corev1.Pod, error) {
	return list[*corev1.Pod](ctx, l, l.Client.CoreV1().Pods(l.Namespace).List, paged, "")
}

// Services returns the Services.
func (l Lists) Services(ctx context.Context) ([]*corev1.Service, error) {
	return list[*corev1.Service](ctx, l, l.Client.CoreV1().Services(l.Namespace).List, paged, "")
}

// PersistentVolumeClaims returns the PersistentVolumeClaims.
func (l Lists) PersistentVolumeClaims(ctx context.Context) ([]*corev1.PersistentVolumeClaim, error) {
	return list[*corev1.PersistentVolumeClaim](ctx, l, l.Client.CoreV1().PersistentVolumeClaims(l.Namespace).List, paged, "")
}

// Jobs returns the Jobs.
func (l Lists) Jobs(ctx context.Context) ([]*batchv1.Job, error) {
	return list[*batchv1.Job](ctx, l, l.Client.BatchV1().Jobs(l.Namespace).List, paged, "")
}

// CronJobs returns the CronJobs.
func (l Lists) CronJobs(ctx context.Context) ([]*batchv1.CronJob, error) {
	return list[*batchv1.CronJob](ctx, l, l.Client.BatchV1().CronJobs(l.Namespace).List, paged, "")
}

// Deployments returns the Deployments.
func (l Lists) Deployments(ctx context.Context) ([]*appsv1.Deployment, error) {
	return list[*appsv1.Deployment](ctx, l, l.Client.AppsV1().Deployments(l.Namespace).List, whole, "")
}

// StatefulSets returns the StatefulSets.
func (l Lists) StatefulSets(ctx context.Context) ([]*appsv1.StatefulSet, error) {
	return list[*appsv1.StatefulSet](ctx, l, l.Client.AppsV1().StatefulSets(l.Namespace).List, whole, "")
}

// DaemonSets returns the DaemonSets.
func (l Lists) DaemonSets(ctx context.Context) ([]*appsv1.DaemonSet, error) {
	return list[*appsv1.DaemonSet](ctx, l, l.Client.AppsV1().DaemonSets(l.Namespace).List, whole, "")
}

// ReplicaSets returns the ReplicaSets.
func (l Lists) ReplicaSets(ctx context.Context) ([]*appsv1.ReplicaSet, error) {
	return list[*appsv1.ReplicaSet](ctx, l, l.Client.AppsV1().ReplicaSets(l.Namespace).List, whole, "")
}

// ControllerRevisions returns the ControllerRevisions.
func (l Lists) ControllerRevisions(ctx context.Context) ([]*appsv1.ControllerRevision, error) {
	return list[*appsv1.ControllerRevision](ctx, l, l.Client.AppsV1().ControllerRevisions(l.Namespace).List, whole, "")
}

// Events returns the Events that match a field selector.
func (l Lists) Events(ctx context.Context, selector string) ([]*corev1.Event, error) {
	return list[*corev1.Event](ctx, l, l.Client.CoreV1().Events(l.Namespace).List, paged, selector)
}

// Warnings returns the Events of the type Warning.
func (l Lists) Warnings(ctx context.Context) ([]*corev1.Event, error) {
	return l.Events(ctx, "type=Warning")
}

// Nodes returns the nodes of the cluster.
func (l Lists) Nodes(ctx context.Context) ([]*corev1.Node, error) {
	return list[*corev1.Node](ctx, l, l.Client.CoreV1().Nodes().List, paged, "")
}

// list returns all objects with a field selector, or none after an error.
func list[T metav1.Object, L runtime.Object](
	ctx context.Context, l Lists, page func(context.Context, metav1.ListOptions) (L, error), size int64, selector string,
) ([]T, error) {
	return l.Memo.Once(fmt.Sprintf("%T %s %s", page, l.Namespace, selector), func() (all []T, err error) {
		p := pager.New(func(ctx context.Context, o metav1.ListOptions) (runtime.Object, error) {
			if l.PageTimeout == 0 {
				return page(ctx, o)
			}
			late := fmt.Errorf("no answer for %v: %w", l.PageTimeout, context.DeadlineExceeded)
			ctx, cancel := context.WithTimeoutCause(ctx, l.PageTimeout, late)
			defer cancel()
			items, err := page(ctx, o)
			if err != nil && errors.Is(context.Cause(ctx), late) {
				err = late
			}
			return items, err
		})
		p.PageSize = size
		p.PageBufferSize = 1
		err = p.EachListItem(ctx, metav1.ListOptions{FieldSelector: selector}, func(item runtime.Object) error {
			o := item.(T)
			shrink(o)
			all = append(all, o)
			return nil
		})
		if err != nil {
			return nil, err
		}
		return all, nil
	})
}

// shrink removes the largest metadata that the plugin does not use.
func shrink(o metav1.Object) {
	delete(o.GetAnnotations(), corev1.LastAppliedConfigAnnotation)
	switch o.(type) {
	case *appsv1.Deployment, *appsv1.ReplicaSet, *appsv1.ControllerRevision: // their managed fields date a rollout
	default:
		o.SetManagedFields(nil)
	}
}
