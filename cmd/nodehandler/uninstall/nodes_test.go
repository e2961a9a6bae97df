// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package uninstall

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"
)

func TestAwaitDaemonSetPrintsNodesThatAreNotRestored(t *testing.T) {
	labels := map[string]string{"app": "uninstall"}
	pod := func(node string, ready corev1.ConditionStatus) *corev1.Pod {
		return &corev1.Pod{
			Namespace: "system", Name: "on-" + node, Labels: labels,
			Spec:   corev1.PodSpec{NodeName: node},
			Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
		}
	}
	set := &appsv1.DaemonSet{
		Namespace: "system", Name: "uninstall", Generation: 1,
		Spec: appsv1.DaemonSetSpec{Selector: &metav1.LabelSelector{MatchLabels: labels}},
	}
	client := fake.NewClientset(set, pod("n1", corev1.ConditionTrue), pod("n2", corev1.ConditionTrue), pod("n3", corev1.ConditionFalse), pod("n4", corev1.ConditionFalse))
	logs := map[string]string{
		"on-n1": "Restored kernel.core_pattern to \"core\"\n",
		"on-n2": "Restored kernel.core_pattern to \"core\"\nKept 2 dumps in /var/coredump\n",
		"on-n3": "permission denied\n",
	}
	u := &uninstallation{
		daemonSets: client.AppsV1().DaemonSets("system"), pods: client.CoreV1().Pods("system"), name: "uninstall",
		log: func(_ context.Context, pod string) ([]byte, error) {
			if log, ok := logs[pod]; ok {
				return []byte(log), nil
			}
			return nil, errors.New("no route to host")
		},
	}
	statuses := []appsv1.DaemonSetStatus{{ObservedGeneration: 1, DesiredNumberScheduled: 4, NumberReady: 2}}
	client.PrependReactor("get", "daemonsets", func(clienttesting.Action) (bool, runtime.Object, error) {
		current := set.DeepCopy()
		current.Status = statuses[0]
		if len(statuses) > 1 {
			statuses = statuses[1:]
		}
		return true, current, nil
	})
	var out bytes.Buffer
	err := u.await(t.Context(), time.Nanosecond, &out)
	if err == nil || !strings.HasPrefix(err.Error(), `2 nodes do not have their original kernel settings: run "nodehandler`) {
		t.Errorf("await returned %v, want the advice for 2 nodes that have their pods", err)
	}
	if want := `n2: Kept 2 dumps in /var/coredump
n3: permission denied
n4: the pod has no log; the node may be unavailable: no route to host
Restored 2 of 4 nodes
`; out.String() != want {
		t.Errorf("printed\n%s, want\n%s", out.String(), want)
	}

	out.Reset()
	// At first, the DaemonSet controller has not seen the DaemonSet.
	statuses = []appsv1.DaemonSetStatus{{}, {ObservedGeneration: 1, DesiredNumberScheduled: 4, NumberReady: 4}}
	if err := u.await(t.Context(), time.Minute, &out); err != nil || !strings.HasSuffix(out.String(), "Restored 4 of 4 nodes\n") {
		t.Errorf("returned %v, printed\n%s", err, out.String())
	}
}

// Only the Events show that an admission policy refuses the pods.
func TestAwaitDaemonSetNamesTheEventsIfPodsAreMissing(t *testing.T) {
	client := fake.NewClientset(&appsv1.DaemonSet{
		Namespace: "system", Name: "uninstall",
		Spec:   appsv1.DaemonSetSpec{Selector: &metav1.LabelSelector{MatchLabels: map[string]string{"app": "uninstall"}}},
		Status: appsv1.DaemonSetStatus{DesiredNumberScheduled: 1},
	})
	u := &uninstallation{daemonSets: client.AppsV1().DaemonSets("system"), pods: client.CoreV1().Pods("system"), name: "uninstall"}
	err := u.await(t.Context(), time.Nanosecond, &bytes.Buffer{})
	if err == nil || !strings.Contains(err.Error(), "kubectl get events -n system") || strings.Contains(err.Error(), "available") {
		t.Errorf("await returned %v, want the Events of the namespace, and no advice to wait for the nodes", err)
	}
}
