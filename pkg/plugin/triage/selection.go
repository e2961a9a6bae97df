// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"

	"example.io/coredump/pkg/plugin/cluster"
)

// Selection limits an overview to some workloads and their causes. The zero value selects all.
type Selection struct {
	// Name has the form deployment/pay, and can also name a ReplicaSet or a pod. Labels is a
	// selector.
	Name, Labels string
}

// of returns the selected workloads of a namespace. An invalid selector selects none.
func (s Selection) of(n *namespace, now time.Time) []*workload {
	selector, err := labels.Parse(s.Labels)
	if err != nil {
		return nil
	}
	if strings.HasPrefix(s.Name, "pod/") {
		return n.named(s.Name, selector, now)
	}
	inReplicaSet := func(p *corev1.Pod) bool {
		owner := metav1.GetControllerOf(p)
		return owner != nil && owner.Kind == "ReplicaSet" && cluster.Names(s.Name, "replicaset/"+owner.Name)
	}
	return filter(n.named("", selector, now), func(w *workload) bool {
		return s.Name == "" || w.hasName(s.Name) || slices.ContainsFunc(w.pods, inReplicaSet)
	})
}

// hasName reports whether an argument such as deploy/pay or pay names the workload.
func (w *workload) hasName(name string) bool {
	return cluster.Names(name, w.Workload, w.cronJob, w.recordedAs())
}
