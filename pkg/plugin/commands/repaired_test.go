// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"net/http"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/clustertest"
)

// A pod of 1.0 starts during a bad release, and crashes with its ConfigMap until the rollback.
func TestGatePassesAVersionThatARollbackHasRepaired(t *testing.T) {
	for name, test := range map[string]struct {
		// written is the age of the last write of the template. The rollback was 5 minutes ago.
		written int
		change  func(*releases, *corev1.Pod)
		code    int
	}{
		"repaired":       {written: 5},
		"unknown time":   {code: 8},
		"a later change": {written: 2, code: 8},
		"not ready":      {5, func(_ *releases, p *corev1.Pod) { p.Status.ContainerStatuses[0].Ready = false }, 8},
		"failed since": {5, func(_ *releases, p *corev1.Pod) {
			p.Status.ContainerStatuses[0].LastTerminationState.Terminated.FinishedAt.Time = clustertest.Now.Add(-minutes(4))
		}, 8},
		"another pod has crashed since": {5, func(r *releases, _ *corev1.Pod) { r.loop(r.set, "a", 3, 2) }, 8},
	} {
		t.Run(name, func(t *testing.T) {
			r := newReleases(t, "1.0").fail("1.1", "a", 12, 5).begin("1.0", 5)
			p := r.loop(r.set, "a", 9, 5)
			r.Pods[p.Name] = p
			status := &p.Status.ContainerStatuses[0]
			status.Ready = true
			status.State = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(clustertest.Now.Add(-minutes(4)))}}
			p.Status.Conditions[0].Status = corev1.ConditionTrue
			if test.written > 0 {
				r.Deployment.ManagedFields = []metav1.ManagedFieldsEntry{{
					Time:     &metav1.Time{Time: clustertest.Now.Add(-minutes(test.written))},
					FieldsV1: metav1.NewFieldsV1(`{"f:spec":{"f:template":{}}}`),
				}}
			}
			if test.change != nil {
				test.change(r, p)
			}
			r.Expect(test.code, nil, "gate", "deployment/kv")
		})
	}
}

func TestGateDoesNotPassWhileAPodOfAStatefulSetIsStuck(t *testing.T) {
	c := clustertest.New(t, Command)
	set := statefulSet(c, "good", 0, "good works", "bad loops")
	set.Spec.UpdateStrategy = partition(1)
	want := []string{"the applied version of statefulset/kv has not reached kv-1", "kubectl delete pod kv-1 -n shop"}
	c.Expect(4, want, "gate", "statefulset/kv")
	c.Expect(4, []string{`"stuckPods"`}, "gate", "statefulset/kv", "-o", "json")

	c.Serve = func(http.ResponseWriter, *http.Request) bool {
		c.Elapsed += time.Second
		return false
	}
	c.Expect(4, want, "gate", "statefulset/kv", "--wait=1s", "--timeout=20s")

	set.Spec.UpdateStrategy = partition(2) // its owners keep that pod on purpose
	c.Expect(0, nil, "gate", "statefulset/kv")

	c = clustertest.New(t, Command)
	statefulSet(c, "fix", 0, "good loops", "fix works")
	p := c.Pods["kv-1"]
	status := p.Status.DeepCopy()
	crashOnce(c, p, "b", time.Minute)
	p.Status = *status
	c.Expect(8, nil, "gate", "statefulset/kv")
}
