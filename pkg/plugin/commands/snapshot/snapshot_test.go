// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package snapshot

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/clustertest"
)

// runningPod adds the running pod checkout. answer is called with each value of its annotation.
func runningPod(c *clustertest.Cluster, answer func(value string)) *corev1.Pod {
	pod := &corev1.Pod{Namespace: "shop", Name: "checkout", UID: "uid-of-checkout"}
	pod.Spec = corev1.PodSpec{NodeName: "node-1", Containers: []corev1.Container{{Name: "app", ReadinessProbe: &corev1.Probe{}}}}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", Ready: true, State: corev1.ContainerState{Running: &corev1.ContainerStateRunning{}}}}
	c.Pods[pod.Name] = pod
	events := []corev1.Event{}
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		switch {
		case r.Method == http.MethodPatch:
			var patch struct {
				Metadata struct {
					UID         string
					Annotations map[string]*string
				}
			}
			body, _ := io.ReadAll(r.Body)
			if err := json.Unmarshal(body, &patch); err != nil || patch.Metadata.UID != string(pod.UID) {
				c.Errorf("patch = %s, %v; want JSON with the UID %s", body, err, pod.UID)
			}
			value := patch.Metadata.Annotations["coredump.example.io/snapshot"]
			for key, value := range patch.Metadata.Annotations {
				delete(pod.Annotations, key)
				if value != nil {
					metav1.SetMetaDataAnnotation(&pod.ObjectMeta, key, *value)
				}
			}
			if value != nil {
				c.Unlock()
				answer(*value)
				c.Lock()
			}
			clustertest.Reply(w, pod)
		case strings.HasSuffix(r.URL.Path, "/events"):
			value := pod.Annotations["coredump.example.io/snapshot"]
			if strings.HasPrefix(value, "app,2026") && c.Crashes == nil && c.Dumps == nil {
				events = append(events, corev1.Event{Message: notTaken + "not enough free memory", Related: &corev1.ObjectReference{FieldPath: value}})
			}
			clustertest.Reply(w, map[string]any{"apiVersion": "v1", "kind": "EventList", "items": append(events, corev1.Event{Message: "of an earlier request"})})
		default:
			return false
		}
		return true
	}
	return pod
}

func TestSnapshotPrintsStacks(t *testing.T) {
	c := clustertest.New(t, Command)
	earlier := c.Crash("checkout", time.Hour, v1alpha1.CoreStatus{State: v1alpha1.CoreStored})
	earlier.Spec.Process.Snapshot = true
	runningPod(c, func(value string) {
		if value != "app,20261121t042000.000000000z" && value != "app,unready,20261121t042000.000000000z" {
			t.Errorf("annotation %q", value)
		}
		crash := c.Crash("checkout", time.Minute, v1alpha1.CoreStatus{State: v1alpha1.CorePending})
		crash.Spec.Process.Snapshot = true
		crash.Status.Summary.Text = "Snapshot of a running process with 2 threads"
	})
	c.Expect(0, []string{
		"Snapshot of a running process with 2 threads\n\nStack of the first thread\n  #0  parse at http.c:212\n",
		"To debug it, run kubectl coredump debug checkout.app.20261121t041900z-",
	}, "snapshot", "pod/checkout")
	c.Crashes = c.Crashes[:1]
	c.Expect(0, []string{"waiting until container app stops being ready", "parse at http.c:212"}, "snapshot", "checkout", "--when-unready")
}

func TestSnapshotExplainsFailures(t *testing.T) {
	c := clustertest.New(t, Command)
	pod := runningPod(c, func(string) {})
	c.Expect(1, []string{"error: No snapshot of a running process was taken: not enough free memory\n"}, "snapshot", "checkout")
	c.Expect(2, []string{"specify a pod in lowercase letters"}, "snapshot", "Checkout")
	c.Expect(2, []string{"specify a pod"}, "snapshot")
	c.Expect(4, []string{"no pod, workload or stored crash is named other"}, "snapshot", "other")
	c.Expect(4, []string{`pod checkout has no container "web", only app`}, "snapshot", "checkout", "-c", "web")
	pod.Status.ContainerStatuses[0].Ready = false
	c.Expect(1, []string{"container app of pod checkout is not ready; to take a snapshot now, omit --when-unready"}, "snapshot", "checkout", "--when-unready")
	pod.Spec.Containers[0].ReadinessProbe = nil
	c.Expect(1, []string{"has no readiness probe"}, "snapshot", "checkout", "--when-unready")
	pod.Status.ContainerStatuses[0].State.Running = nil
	c.Expect(1, []string{"container app of pod checkout is not running"}, "snapshot", "checkout")
	pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{Name: "proxy"})
	c.Expect(2, []string{"select one of app, proxy with --container"}, "snapshot", "checkout")
	pod.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "uid-of-the-kubelet"}
	c.Expect(1, []string{"pod checkout is a static pod, of which the node handler takes no snapshots"}, "snapshot", "checkout", "-c", "app")
	c.Denied["patch pods"] = true
	c.Expect(3, []string{"you (alice) cannot patch pods in namespace shop", "--clusterrole=edit"}, "snapshot", "checkout")
}

// A node handler of an earlier release ignores the annotation.
func TestSnapshotWithdrawsRequestWithoutAnswer(t *testing.T) {
	c := clustertest.New(t, Command)
	pod := runningPod(c, func(string) {})
	c.Crash("web", time.Hour, clustertest.Limited) // there are no Events then
	c.Expect(1, []string{"node node-1 has not taken the snapshot within 20ms: its node handler may not be running"}, "snapshot", "checkout", "--timeout=20ms")
	if len(pod.Annotations) != 0 {
		t.Errorf("the annotations %v remain", pod.Annotations)
	}
}

// The annotation can come from the template of a Deployment.
func TestSnapshotKeepsRequestForALaterOne(t *testing.T) {
	c := clustertest.New(t, Command)
	pod := runningPod(c, func(string) {})
	for request, want := range map[string]string{"app,unready": "app,unready", "app,1": "app,20261121t042000.000000000z"} {
		pod.Annotations = map[string]string{"coredump.example.io/snapshot": request}
		c.Expect(1, []string{"not enough free memory"}, "snapshot", "checkout")
		if got := pod.Annotations["coredump.example.io/snapshot"]; got != want {
			t.Errorf("%q after the snapshot, want %q", got, want)
		}
	}
}

func TestSnapshotNeedsAServerWithCrashes(t *testing.T) {
	c := clustertest.New(t, Command)
	pod := runningPod(c, func(string) {})
	serve := c.Serve
	c.Serve = func(w http.ResponseWriter, r *http.Request) bool {
		if strings.Contains(r.URL.Path, "/podcrashes") {
			http.Error(w, "404 page not found", http.StatusNotFound)
			return true
		}
		return serve(w, r)
	}
	c.Expect(1, []string{"the cluster has no coredump API"}, "snapshot", "checkout")
	if len(pod.Annotations) != 0 {
		t.Errorf("the node handler would take a snapshot: %v", pod.Annotations)
	}
}

// The node may still take the snapshot that it has begun.
func TestSnapshotEndsWithItsPod(t *testing.T) {
	c := clustertest.New(t, Command)
	runningPod(c, func(string) {
		c.Lock()
		delete(c.Pods, "checkout")
		c.Unlock()
	})
	c.Crash("web", time.Hour, clustertest.Limited) // there are no Events then
	c.Expect(1, []string{"pod checkout has been deleted, and there is no snapshot of it yet"}, "snapshot", "checkout")
}

func TestSnapshotOfAWorkloadSelectsAPodThatIsNotReady(t *testing.T) {
	c := clustertest.New(t, Command)
	pod := runningPod(c, func(string) {
		c.Crash("checkout", time.Duration(len(c.Crashes))*time.Second, clustertest.Limited).Spec.Process.Snapshot = true
	})
	pod.Labels = map[string]string{"app": "quotes", "pod-template-hash": "v2"}
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Name: "quotes-v2", Controller: new(true)}}
	pod.Status.Phase = corev1.PodRunning
	for name, status := range map[string][]corev1.ContainerStatus{"a-ready": pod.Status.DeepCopy().ContainerStatuses, "a-waiting": {{Name: "app"}}} {
		c.Pods[name] = pod.DeepCopy()
		c.Pods[name].Name = name
		c.Pods[name].Status.ContainerStatuses = status
	}
	pod.Status.ContainerStatuses[0].Ready = false
	for _, name := range []string{"deploy/quotes", "quotes", "rs/quotes-v2", "--selector=app=quotes"} {
		c.Expect(0, []string{"found 3 running pods, and selected checkout"}, "snapshot", name, "-o", "json")
		var got v1alpha1.PodCrash
		if err := json.Unmarshal(c.Out.Bytes(), &got); err != nil || got.Kind != "PodCrash" || got.Name != c.Crashes[len(c.Crashes)-1].Name {
			t.Errorf("%s: want the newest snapshot as JSON, got %v:\n%s", name, err, &c.Out)
		}
	}
	c.Expect(4, []string{"no running pod in namespace shop matches rollout/quotes"}, "snapshot", "rollout/quotes")
	c.Expect(4, []string{"no pod, workload or stored crash is named sts/quotes"}, "snapshot", "sts/quotes")
	c.Expect(2, []string{"not a crash"}, "snapshot", c.Crashes[0].Name)
	c.Expect(2, []string{"not a crash"}, "snapshot", "coredump/"+c.Crashes[0].Name)
}

func TestHeapDumpIsNotTheRequestedSnapshot(t *testing.T) {
	c := clustertest.New(t, Command)
	runningPod(c, func(string) {
		c.HeapDump("checkout", time.Second, nil)
		c.Crash("checkout", time.Minute, clustertest.Pending).Spec.Process.Snapshot = true
	})
	c.Expect(0, []string{"parse at http.c:212"}, "snapshot", "checkout")
}
