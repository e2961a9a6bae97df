// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"fmt"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/podstate"
)

// Rollouts models the controller of a Deployment with two pods. While the cluster serves requests,
// the caller must hold its lock.
type Rollouts struct {
	Deployment *appsv1.Deployment
	// Sets contains the ReplicaSets, the oldest first.
	Sets    []*appsv1.ReplicaSet
	current *appsv1.ReplicaSet
	cluster *Cluster
}

// Deploy replaces all workloads by a Deployment that has no version yet.
func (c *Cluster) Deploy(name string, age time.Duration) *Rollouts {
	d := &appsv1.Deployment{ObjectMeta: Meta(name, age)}
	d.Spec.Replicas = new(int32(2))
	d.Spec.Template.Labels = map[string]string{"app": name}
	d.Spec.Template.Spec.Containers = []corev1.Container{{Name: "app"}}
	c.Apps = map[string]any{"deployments": []*appsv1.Deployment{d}}
	return &Rollouts{Deployment: d, cluster: c}
}

// Begin begins a rolling update to the template of the Deployment with another tag, or the return
// to an earlier hash. The ReplicaSet gets a pod that is not ready, and only ready old pods remain.
func (r *Rollouts) Begin(hash, tag string, age time.Duration) *appsv1.ReplicaSet {
	const number = "deployment.kubernetes.io/revision"
	d := r.Deployment
	m := Meta(d.Name+"-"+hash, age)
	d.Generation++
	d.Spec.Template.Spec.Containers[0].Image = d.Name + ":" + tag
	d.Status.Conditions = []appsv1.DeploymentCondition{{Type: appsv1.DeploymentProgressing, LastUpdateTime: m.CreationTimestamp}}
	if r.current != nil && r.current.Status.AvailableReplicas == 0 {
		scale(r.current, 0, 0, age)
	}
	s := &appsv1.ReplicaSet{ObjectMeta: m}
	if i := slices.IndexFunc(r.Sets, func(s *appsv1.ReplicaSet) bool { return s.Name == m.Name }); i >= 0 {
		s = r.Sets[i]
	} else {
		s.OwnerReferences = OwnedBy("Deployment", d.Name)
		s.Spec.Template = *d.Spec.Template.DeepCopy()
		s.Labels = s.Spec.Template.Labels
		s.Labels["pod-template-hash"] = hash
		r.Sets = append(r.Sets, s)
	}
	s.Annotations = map[string]string{number: fmt.Sprint(d.Generation), number + "-history": s.Annotations[number]}
	scale(s, max(1, s.Status.Replicas), s.Status.AvailableReplicas, age)
	r.current = s
	r.cluster.Apps["replicasets"] = r.Sets
	return s
}

// Complete replaces all old pods by ready new ones.
func (r *Rollouts) Complete(age time.Duration) {
	for _, s := range r.Sets {
		if s.Status.Replicas > 0 {
			scale(s, 0, 0, age)
		}
	}
	scale(r.current, 2, 2, age)
}

func scale(s *appsv1.ReplicaSet, pods, ready int32, age time.Duration) {
	s.Spec.Replicas = &pods
	s.Status = appsv1.ReplicaSetStatus{Replicas: pods, AvailableReplicas: ready}
	s.ManagedFields = scaledAt(Now.Add(-age))
}

// Update is a rolling update of deployment/cart from 1.0.0 to 1.1.0, which began 20 minutes ago.
// Both old pods are ready, because the new one is not.
type Update struct {
	Deployment *appsv1.Deployment
	// Old is one of the old pods.
	Old, New *corev1.Pod
}

// RollingUpdate adds an Update, in which the container of the new pod runs.
func (c *Cluster) RollingUpdate() Update {
	const age = 48 * time.Hour
	r := c.Deploy("cart", age)
	old := r.Begin("old", "1.0.0", age)
	r.Complete(age)
	next := r.Begin("new", "1.1.0", 20*time.Minute)
	next.Spec.Template.Spec = r.Deployment.Spec.Template.Spec // a test can change the container of both
	return Update{r.Deployment, c.podsOf(old), c.podsOf(next)}
}

// podsOf adds the pods of a ReplicaSet, and returns the last one.
func (c *Cluster) podsOf(s *appsv1.ReplicaSet) (last *corev1.Pod) {
	for i := range s.Status.Replicas {
		last = c.Pod(fmt.Sprint(s.Name, "-", i), Now.Sub(s.CreationTimestamp.Time), i < s.Status.AvailableReplicas)
		last.Labels = s.Labels
		last.OwnerReferences = OwnedBy("ReplicaSet", s.Name)
		last.Spec.Containers = s.Spec.Template.Spec.Containers
	}
	return last
}

// Meta returns the metadata of an object in the namespace shop.
func Meta(name string, age time.Duration) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: "shop", Name: name, UID: types.UID("uid-of-" + name), CreationTimestamp: metav1.NewTime(Now.Add(-age))}
}

// OwnedBy returns the reference to a controller with the result of Meta.
func OwnedBy(kind, name string) []metav1.OwnerReference {
	return []metav1.OwnerReference{{Kind: kind, Name: name, UID: Meta(name, 0).UID, Controller: new(true)}}
}

// Pod adds a pod with a container that has run since its creation.
func (c *Cluster) Pod(name string, age time.Duration, ready bool) *corev1.Pod {
	p := &corev1.Pod{ObjectMeta: Meta(name, age)}
	p.Spec = corev1.PodSpec{NodeName: "node-1", RestartPolicy: corev1.RestartPolicyAlways}
	p.Spec.Containers = []corev1.Container{{Name: "app", Image: "app:1"}}
	p.Status.Phase = corev1.PodRunning
	p.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionFalse, LastTransitionTime: p.CreationTimestamp}}
	if ready {
		p.Status.Conditions[0].Status = corev1.ConditionTrue
	}
	p.Status.ContainerStatuses = []corev1.ContainerStatus{{
		Name: "app", ContainerID: "containerd://" + name, Ready: ready,
		State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: p.CreationTimestamp}},
	}}
	c.Pods[name] = p
	c.PodLogs["containerd://"+name] = Now.Format(time.RFC3339) + " serving in " + name + "\n"
	return p
}

// End ends the container of a pod after two seconds, and lets it wait for its restart.
func (c *Cluster) End(p *corev1.Pod, code int32, age time.Duration, line string) *corev1.ContainerStatus {
	s := &p.Status.ContainerStatuses[0]
	if s.LastTerminationState.Terminated != nil {
		s.RestartCount++
	}
	end := &corev1.ContainerStateTerminated{
		ContainerID: "containerd://" + age.String(), ExitCode: code, Reason: "Error",
		StartedAt: metav1.NewTime(Now.Add(-age - 2*time.Second)), FinishedAt: metav1.NewTime(Now.Add(-age)),
	}
	s.State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	s.LastTerminationState.Terminated = end
	s.Ready = false
	p.Status.Conditions[0].Status = corev1.ConditionFalse
	c.PodLogs[end.ContainerID] = end.FinishedAt.Format(time.RFC3339) + " " + line + "\n"
	return s
}

// InPod gives a crash or a dump the labels, the owner and the image of a pod.
func InPod(p *corev1.Pod, m *metav1.ObjectMeta, s *v1alpha1.CoreDumpSpec) {
	m.Labels = p.Labels
	s.Owner = podstate.Record(p).Spec.Owner
	s.Image = p.Spec.Containers[0].Image
	s.PodStartTime = &p.CreationTimestamp
}
