// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
)

// Group adds a crash group of deployment/checkout.
func (c *Cluster) Group(name, function string, count int64, last time.Duration) *v1alpha1.CrashGroup {
	g := v1alpha1.CrashGroup{
		Namespace: "shop",
		Name:      name,
		Spec:      v1alpha1.CrashGroupSpec{Workload: "deployment/checkout", Program: "server", SignalName: "SIGSEGV", Signature: function}}
	first := metav1.NewTime(Now.Add(-20 * 24 * time.Hour))
	g.Status = v1alpha1.CrashGroupStatus{
		Count: count, FirstTime: first, LastTime: metav1.NewTime(Now.Add(-last)),
		Text: "SIGSEGV in " + function + " (http.c:212)", Frames: []v1alpha1.CrashFrame{{Function: function, File: "/src/http.c", Line: 212}},
		Versions: []v1alpha1.CrashVersion{{Version: "1.14.1", Revision: "v1", Count: count, FirstTime: first, LastTime: metav1.NewTime(Now.Add(-last))}},
		Nodes:    []v1alpha1.CrashNode{{Name: "worker-17", Count: count}},
	}
	c.Lock()
	defer c.Unlock()
	c.Groups = append(c.Groups, g)
	return &c.Groups[len(c.Groups)-1]
}

// GroupOf adds the group of a crash of deployment/checkout.
func (c *Cluster) GroupOf(crash *v1alpha1.PodCrash) *v1alpha1.CrashGroup {
	g := c.Group(crashgroup.Name(crash), "parse", 3, time.Minute)
	g.Spec.Workload = crash.Workload()
	return g
}

// scaledAt returns the managed fields of a ReplicaSet that the controller has scaled at a time.
func scaledAt(t time.Time) []metav1.ManagedFieldsEntry {
	return []metav1.ManagedFieldsEntry{{Time: &metav1.Time{Time: t}, FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:replicas":{}}}`)}}
}

// RollOut creates deployment/checkout, in which v2 has replaced v1 ten minutes ago.
func (c *Cluster) RollOut(pods int32) *appsv1.Deployment {
	labels := func(hash string) map[string]string {
		return map[string]string{"app": "checkout", "pod-template-hash": hash}
	}
	d := &appsv1.Deployment{}
	d.Namespace = "shop"
	d.Name = "checkout"
	d.UID = "uid"
	d.Spec.Selector = &metav1.LabelSelector{MatchLabels: map[string]string{"app": "checkout"}}
	d.Spec.Template.Labels = map[string]string{"app": "checkout"}
	d.Spec.Template.Spec.Containers = []corev1.Container{{Image: "v2"}}
	var sets []appsv1.ReplicaSet
	for hash, age := range map[string]time.Duration{"v1": 41 * 24 * time.Hour, "v2": 10 * time.Minute} {
		s := appsv1.ReplicaSet{
			Namespace: "shop", Name: "checkout-" + hash, Labels: labels(hash), CreationTimestamp: metav1.NewTime(Now.Add(-age)),
			OwnerReferences: []metav1.OwnerReference{
				{APIVersion: "apps/v1", Kind: "Deployment", Name: "checkout", UID: "uid", Controller: new(true)},
			},
		}
		s.Spec.Template.Labels = labels(hash)
		s.Spec.Template.Spec.Containers = []corev1.Container{{Image: hash}}
		s.Status.Replicas = pods
		sets = append(sets, s)
	}
	c.Apps = map[string]any{"deployments": []*appsv1.Deployment{d}, "replicasets": sets}
	return d
}
