// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"cmp"
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
)

// ContainerRun is the current or the previous run of a container, from the status of its pod.
type ContainerRun struct {
	corev1.ContainerState
	Pod       *corev1.Pod
	Container string
	Init      bool
	// ID is the ID of the run in the container runtime. It is empty while the container waits.
	ID string
	// Previous is true if kubectl logs needs --previous for this run.
	Previous bool
}

// ordinaryWaits are the reasons of a waiting container that name no error of its start.
var ordinaryWaits = []string{"", "ContainerCreating", "PodInitializing", "CrashLoopBackOff"}

// CannotStart reports whether the container waits because of an error, such as a missing image.
func (r *ContainerRun) CannotStart() bool {
	return r.Waiting != nil && !slices.Contains(ordinaryWaits, r.Waiting.Reason)
}

// RunsOf returns the runs of all containers of a pod, each current one before the previous one.
func RunsOf(p *corev1.Pod) (runs []ContainerRun) {
	for i, c := range slices.Concat(p.Status.ContainerStatuses, p.Status.InitContainerStatuses) {
		run := ContainerRun{ContainerState: c.State, Pod: p, Container: c.Name, Init: i >= len(p.Status.ContainerStatuses)}
		if c.State.Waiting == nil {
			run.ID = c.ContainerID
		}
		runs = append(runs, run)
		if last := c.LastTerminationState.Terminated; last != nil {
			run.ContainerState = c.LastTerminationState
			run.ID = last.ContainerID
			run.Previous = true
			runs = append(runs, run)
		}
	}
	return runs
}

// Runs returns the runs in the pods that the first argument of a command, if any, and its flags
// select. Unlike Resolve, it does not need the coredump API. It returns none after an error.
func (s *Session) Runs(ctx context.Context, filter Filter, args ...string) (runs []ContainerRun) {
	ctx, cancel := context.WithTimeout(ctx, DetailTimeout)
	defer cancel()
	selector, _, err := filter.selectors()
	if err != nil {
		return nil
	}
	for _, p := range s.namedPods(ctx, cmp.Or(args...), filter.Labels) {
		if len(p.Status.ContainerStatuses) == 0 { // a node under pressure evicts a new pod before its start
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: filter.Container}}
		}
		if selector.Matches(labels.Set(p.Labels)) && cmp.Or(filter.UID, string(p.UID)) == string(p.UID) {
			runs = append(runs, RunsOf(&p)...)
		}
	}
	return slices.DeleteFunc(runs, func(r ContainerRun) bool {
		return cmp.Or(filter.Container, r.Container) != r.Container
	})
}

// namedPods returns the pod with a name, or else the pods of the workload or owner with that name.
// An empty argument selects all pods with the labels.
func (s *Session) namedPods(ctx context.Context, arg, selector string) []corev1.Pod {
	kind, name, _ := splitKind(arg)
	if name != "" && cmp.Or(kind, "pod") == "pod" {
		pod, err := s.Core.CoreV1().Pods(s.Namespace).Get(ctx, name, metav1.GetOptions{})
		if err == nil {
			return []corev1.Pod{*pod}
		}
		if kind != "" || !apierrors.IsNotFound(err) {
			return nil
		}
	}
	named := func(k, n string) bool { return n == name && strings.EqualFold(k, cmp.Or(kind, k)) }
	pods, _ := s.listPods(ctx, metav1.ListOptions{LabelSelector: selector})
	return slices.DeleteFunc(pods, func(p corev1.Pod) bool {
		c := crashOf(&p)
		workloadKind, workload, _ := strings.Cut(c.Status.Workload, "/")
		byOwner := c.Spec.Owner != nil && named(c.Spec.Owner.Kind, c.Spec.Owner.Name)
		return name != "" && !byOwner && !named(workloadKind, workload)
	})
}
