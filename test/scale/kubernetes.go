// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

// Healthy is a Deployment without crashes.
const Healthy = "healthy"

// Create creates the namespaces in a control plane without controllers for workloads, and sets all
// UIDs. The first namespaces, as many as withWorkloads, also get their Deployments and Healthy,
// each with a ReplicaSet and one ready pod.
func (c *Cluster) Create(ctx context.Context, config *rest.Config, withWorkloads int) error {
	config = rest.CopyConfig(config)
	config.QPS = -1
	client, err := kubernetes.NewForConfig(config)
	if err != nil {
		return err
	}
	namespaces := client.CoreV1().Namespaces()
	system, err := namespaces.Get(ctx, metav1.NamespaceSystem, metav1.GetOptions{})
	if err != nil {
		return err
	}
	c.UID = string(system.UID)
	var group errgroup.Group
	group.SetLimit(16)
	for i := range c.Namespaces {
		group.Go(func() error {
			n := &c.Namespaces[i]
			created, err := namespaces.Create(ctx, &corev1.Namespace{Name: n.Name}, metav1.CreateOptions{})
			if err != nil {
				return err
			}
			n.UID = string(created.UID)
			if i >= withWorkloads {
				return nil
			}
			for w := range n.Workloads {
				err = errors.Join(err, deploy(ctx, client, n.Name, Workload(w), revision(w)))
			}
			return errors.Join(err, deploy(ctx, client, n.Name, Healthy, revision(n.Workloads)))
		})
	}
	return group.Wait()
}

// deploy creates the objects of a Deployment after its rollout.
func deploy(ctx context.Context, client kubernetes.Interface, namespace, name, revision string) error {
	meta := metav1.ObjectMeta{Name: name, Annotations: map[string]string{"deployment.kubernetes.io/revision": "1"}}
	selector := &metav1.LabelSelector{MatchLabels: map[string]string{"app": name}}
	template := corev1.PodTemplateSpec{
		Labels: selector.MatchLabels,
		Spec:   corev1.PodSpec{Containers: []corev1.Container{{Name: "app", Image: examples()[0].Spec.Image}}},
	}
	d := &appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Selector: selector, Template: template}}
	d, err := create(ctx, client.AppsV1().Deployments(namespace), d, func(d *appsv1.Deployment) {
		d.Status = appsv1.DeploymentStatus{ObservedGeneration: 1, Replicas: 1, UpdatedReplicas: 1, ReadyReplicas: 1, AvailableReplicas: 1}
	})
	if err != nil {
		return err
	}

	meta.Name += "-" + revision
	meta.Labels = podLabels(name, revision)
	meta.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(d, appsv1.SchemeGroupVersion.WithKind("Deployment"))}
	template.Labels = meta.Labels
	set := &appsv1.ReplicaSet{ObjectMeta: meta, Spec: appsv1.ReplicaSetSpec{Selector: selector, Template: template}}
	set, err = create(ctx, client.AppsV1().ReplicaSets(namespace), set, func(s *appsv1.ReplicaSet) {
		s.Status = appsv1.ReplicaSetStatus{ObservedGeneration: 1, Replicas: 1, ReadyReplicas: 1, AvailableReplicas: 1}
	})
	if err != nil {
		return err
	}

	meta.Name += "-ready"
	meta.OwnerReferences = []metav1.OwnerReference{*metav1.NewControllerRef(set, appsv1.SchemeGroupVersion.WithKind("ReplicaSet"))}
	_, err = create(ctx, client.CoreV1().Pods(namespace), &corev1.Pod{ObjectMeta: meta, Spec: template.Spec}, func(p *corev1.Pod) {
		started := metav1.NewTime(time.Now().Add(-time.Hour))
		p.Status.Phase = corev1.PodRunning
		p.Status.StartTime = &started
		p.Status.ContainerStatuses = []corev1.ContainerStatus{{
			Name: "app", Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: started}},
		}}
	})
	return err
}

// resource is a client for objects of one kind.
type resource[T any] interface {
	Create(context.Context, T, metav1.CreateOptions) (T, error)
	UpdateStatus(context.Context, T, metav1.UpdateOptions) (T, error)
}

func create[T metav1.Object](ctx context.Context, r resource[T], obj T, setStatus func(T)) (T, error) {
	created, err := r.Create(ctx, obj, metav1.CreateOptions{})
	if err != nil {
		return created, fmt.Errorf("create %s: %w", obj.GetName(), err)
	}
	setStatus(created)
	return r.UpdateStatus(ctx, created, metav1.UpdateOptions{})
}
