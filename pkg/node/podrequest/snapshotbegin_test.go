// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podrequest

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/node/capture/snapshotrequest"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
)

// hangingPod is a snapshotFixture of package synctest, with a pod that has stopped being ready.
type hangingPod struct {
	*snapshotFixture
	client *fake.Clientset
	pod    *corev1.Pod
	// label is the label capture of the namespace. If it is "down", requests for it fail.
	label atomic.Value
	// reported counts the errors that affect the node's readiness.
	reported atomic.Int32
}

func newHangingPod(t *testing.T, label string) *hangingPod {
	t.Helper()
	f := &hangingPod{snapshotFixture: newSnapshotFixture(t), pod: checkoutPod()}
	f.pod.Status.ContainerStatuses[0].Ready = false
	f.pod.Status.Conditions = []corev1.PodCondition{
		{Type: corev1.ContainersReady, Status: corev1.ConditionFalse, LastTransitionTime: metav1.NewTime(time.Now().Add(time.Second))},
	}
	f.label.Store(label)
	f.client = fake.NewSimpleClientset(f.pod)
	f.client.PrependReactor("get", "namespaces", func(clienttesting.Action) (bool, runtime.Object, error) {
		label, _ := f.label.Load().(string)
		if label == "down" {
			return true, nil, errors.New("refused")
		}
		return true, &corev1.Namespace{UID: "u", Labels: map[string]string{admission.KeyCapture: label}}, nil
	})
	pods := identity.NewKubernetes(noWatchList{f.client.CoreV1()}, "n1", identity.KubernetesOptions{
		Report: func(_ context.Context, result error) {
			if result != nil {
				f.reported.Add(1)
			}
		},
	})
	f.requests.Pods = runPods(t, pods)
	time.Sleep(6 * time.Second)
	return f
}

// request sets the annotation, or removes it for "", and handles the requests for some time.
func (f *hangingPod) request(t *testing.T, value string, d time.Duration) {
	t.Helper()
	f.pod.Annotations = nil
	if value != "" {
		f.pod.Annotations = map[string]string{coredump.SnapshotAnnotation: value}
	}
	_, err := f.client.CoreV1().Pods("shop").Update(t.Context(), f.pod, metav1.UpdateOptions{})
	must(t, err)
	for range d / snapshotInterval {
		time.Sleep(snapshotInterval)
		f.requests.handleAll(t.Context())
	}
}

func TestSnapshotsUseTheCurrentLabelsOfTheNamespace(t *testing.T) {
	for _, c := range []struct{ before, now, problem string }{
		{"enabled", "disabled", errOptedOut.Error()}, {"enabled", "down", errUnconfirmed.Error()}, {"disabled", "enabled", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newHangingPod(t, c.before)
			f.label.Store(c.now)
			f.request(t, "app", 2*beginTimeout)
			state, err := snapshotrequest.Load(f.spool, "uid")
			if err != nil || state.Problem != c.problem || (len(f.taken) == 1) != (c.problem == "") {
				t.Errorf("%s, then %s: took %v with the problem %q (%v), want %q", c.before, c.now, f.taken, state.Problem, err, c.problem)
			}
		})
	}
}

func TestHangingPodGetsItsSnapshotAfterTheOptOutEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newHangingPod(t, "disabled")
		if f.request(t, "app,unready", time.Minute); len(f.taken) != 0 || len(f.events.list) != 1 {
			t.Errorf("took %v with the Events %v, want no snapshot and one Event", f.taken, f.events.list)
		}
		f.label.Store("enabled")
		if f.request(t, "app,unready", time.Minute); len(f.taken) != 1 {
			t.Errorf("after enabled, took %v, want one snapshot", f.taken)
		}
	})
}

func TestPauseBetweenSnapshotsOutlastsTheAnnotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newHangingPod(t, "enabled")
		for _, value := range []string{"app", "", "app", "", "app"} {
			f.request(t, value, snapshotInterval)
		}
		early := len(f.taken)
		if f.request(t, "app", snapshotPause); early != 1 || len(f.taken) != 2 {
			t.Errorf("%d snapshots within the pause and %d after it, want 1 and 2", early, len(f.taken))
		}
	})
}

func TestDeletedPodsAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newHangingPod(t, "down")
		f.request(t, "app", snapshotInterval)
		waiting := len(f.requests.tried)
		must(t, f.client.CoreV1().Pods("shop").Delete(t.Context(), f.pod.Name, metav1.DeleteOptions{}))
		synctest.Wait()
		if f.requests.handleAll(t.Context()); waiting != 1 || len(f.requests.tried) != 0 {
			t.Errorf("%d requests wait before the deletion and %v after it, want one and none", waiting, f.requests.tried)
		}
	})
}

func TestHangingPodWaitsForASlotOfItsNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newHangingPod(t, "enabled")
		first, _, err := f.spool.SnapshotSlot("shop", 4)
		must(t, err)
		defer first()
		second, _, err := f.spool.SnapshotSlot("shop", 4)
		must(t, err)
		f.request(t, "app,unready", 2*beginTimeout)
		early := len(f.taken)
		second()
		if f.request(t, "app,unready", snapshotPause); early != 0 || len(f.taken) != 1 {
			t.Errorf("%d snapshots without a slot and %d with one, want 0 and 1", early, len(f.taken))
		}
	})
}

// Tenants decide about snapshots, so those must not make an idle node unready.
func TestSnapshotsReportNoOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newHangingPod(t, "down")
		f.request(t, "app,unready", time.Minute)
		pod := identity.Container{Namespace: "shop", Verified: true, Unconfirmed: true}
		if n := f.reported.Load(); n != 0 {
			t.Errorf("%d errors are reported without a crash, want none", n)
		}
		time.Sleep(time.Minute)
		if _, err := f.requests.Pods.Confirm(t.Context(), pod, time.Now()); err == nil || f.reported.Load() != 1 {
			t.Errorf("Confirm for a crash returns %v and reports %d errors, want one error", err, f.reported.Load())
		}
	})
}
