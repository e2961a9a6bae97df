// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/cluster"
)

const api = "/apis/coredump.example.io/v1alpha1"

// container is the name of the container in all pods that crash.
const container = "app"

// crashing returns a pod with one container that runs a command of crashImage once.
func crashing(namespace, name string, command ...string) *corev1.Pod {
	return &corev1.Pod{
		Namespace: namespace, Name: name,
		Spec: corev1.PodSpec{
			RestartPolicy: corev1.RestartPolicyNever,
			Containers:    []corev1.Container{{Name: container, Image: crashImage, ImagePullPolicy: corev1.PullNever, Command: command}},
			// The kubelet needs this time to notice that the container has ended.
			TerminationGracePeriodSeconds: new(int64(30)),
		},
	}
}

// distroless removes all optional permissions from the pod.
func distroless(pod *corev1.Pod) *corev1.Pod {
	pod.Spec.SecurityContext = &corev1.PodSecurityContext{
		RunAsNonRoot: new(true), RunAsUser: new(int64(65532)), RunAsGroup: new(int64(65532)),
		SeccompProfile: &corev1.SeccompProfile{Type: corev1.SeccompProfileTypeRuntimeDefault},
	}
	pod.Spec.Containers[0].SecurityContext = &corev1.SecurityContext{
		AllowPrivilegeEscalation: new(false), ReadOnlyRootFilesystem: new(true),
		Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}},
	}
	return pod
}

func (f *fixture) client(t *testing.T) *kubernetes.Clientset {
	t.Helper()
	client, err := f.cluster.Client(f.cluster.Admin)
	if err != nil {
		t.Fatal(err)
	}
	return client
}

// create creates the pod with the changes for the mode, and returns it with its UID.
func (f *fixture) create(t *testing.T, m mode, pod *corev1.Pod) *corev1.Pod {
	t.Helper()
	if m.pod != nil {
		m.pod(pod)
	}
	created, err := f.client(t).CoreV1().Pods(pod.Namespace).Create(t.Context(), pod, metav1.CreateOptions{})
	if err != nil {
		t.Fatal(err)
	}
	return created
}

// awaitPod waits until wanted returns true for the pod.
func (f *fixture) awaitPod(t *testing.T, namespace, name string, condition func(*corev1.Pod) bool) {
	t.Helper()
	client := f.client(t)
	await(t, func(ctx context.Context) error {
		pod, err := client.CoreV1().Pods(namespace).Get(ctx, name, metav1.GetOptions{})
		if err == nil && !condition(pod) {
			status, _ := json.Marshal(pod.Status)
			err = fmt.Errorf("%s/%s: %s", namespace, name, status)
		}
		return err
	})
}

// awaitEnd waits until the container of a pod has ended, and returns how.
func (f *fixture) awaitEnd(t *testing.T, pod *corev1.Pod) (end *corev1.ContainerStateTerminated) {
	t.Helper()
	f.awaitPod(t, pod.Namespace, pod.Name, func(p *corev1.Pod) bool {
		for _, s := range p.Status.ContainerStatuses {
			end = s.State.Terminated
		}
		return end != nil
	})
	return end
}

func podRunning(pod *corev1.Pod) bool { return pod.Status.Phase == corev1.PodRunning }

func podEnded(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodFailed || pod.Status.Phase == corev1.PodSucceeded
}

// await calls check until it returns nil. The test fails after waitTimeout.
func await(t *testing.T, check func(context.Context) error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), waitTimeout)
	defer cancel()
	if err := cluster.Poll(ctx, check); err != nil {
		t.Fatalf("the condition was not met in time: %v\n%s", err, shared.handlerLog())
	}
}

// handlerLog returns the end of the log of the node handler.
func (f *fixture) handlerLog() string {
	out, err := f.cluster.Kubectl(context.Background(), f.cluster.Admin, "logs", "-n", cluster.SystemNamespace, "daemonset/coredump-nodehandler", "--tail=40")
	if err != nil {
		return err.Error()
	}
	return string(out)
}

// dumps lists the dumps of a pod through the API, oldest first.
func (f *fixture) dumps(ctx context.Context, config, namespace, pod string) ([]v1alpha1.CoreDump, error) {
	out, err := f.get(ctx, config, api+"/namespaces/"+namespace+"/coredumps")
	var list v1alpha1.CoreDumpList
	if err == nil {
		err = json.Unmarshal(out, &list)
	}
	var found []v1alpha1.CoreDump
	for _, d := range list.Items {
		if d.Spec.PodName == pod {
			found = append(found, d)
		}
	}
	return found, err
}

var errNoDump = errors.New("no dump yet")

// awaitDump waits until the pod has a dump, and checks its record.
func (f *fixture) awaitDump(t *testing.T, m mode, config string, pod *corev1.Pod) v1alpha1.CoreDump {
	t.Helper()
	var dump v1alpha1.CoreDump
	await(t, func(ctx context.Context) error {
		dumps, err := f.dumps(ctx, config, pod.Namespace, pod.Name)
		if err == nil && len(dumps) == 0 {
			err = errNoDump
		}
		if err == nil {
			dump = dumps[0]
		}
		return err
	})
	f.checkRecord(t, m, pod, dump)
	return dump
}

// awaitDumps waits until the pod has n dumps and returns them. It fails if there are more. With n =
// 0 it must be called after all crashes have been counted.
func (f *fixture) awaitDumps(t *testing.T, config string, pod *corev1.Pod, n int) (all []v1alpha1.CoreDump) {
	t.Helper()
	await(t, func(ctx context.Context) (err error) {
		if all, err = f.dumps(ctx, config, pod.Namespace, pod.Name); err == nil && len(all) < n {
			err = fmt.Errorf("%d dumps, want %d", len(all), n)
		}
		return err
	})
	if len(all) > n {
		t.Errorf("%d dumps of %s, want %d", len(all), pod.Name, n)
	}
	return all
}

// countEvents returns the number of Events of a pod whose reason has the prefix.
func (f *fixture) countEvents(t *testing.T, pod *corev1.Pod, reason string) (n int) {
	t.Helper()
	events, err := f.client(t).EventsV1().Events(pod.Namespace).List(t.Context(), metav1.ListOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range events.Items {
		if e.Regarding.UID == pod.UID && strings.HasPrefix(e.Reason, reason) {
			n++
		}
	}
	return n
}

// checkRecord verifies that the record contains the correct pod and the identity that is possible
// in the mode.
func (f *fixture) checkRecord(t *testing.T, m mode, pod *corev1.Pod, d v1alpha1.CoreDump) {
	t.Helper()
	if d.Namespace != pod.Namespace || d.Spec.PodName != pod.Name || d.Spec.ContainerName != container || d.Spec.PodUID != string(pod.UID) ||
		d.Spec.Image != pod.Spec.Containers[0].Image || d.Spec.NodeName != cluster.NodeName || d.Spec.ClusterName != "test" {
		t.Errorf("the record does not match pod %s/%s (%s): %+v", pod.Namespace, pod.Name, pod.UID, d.Spec)
	}
	if d.Spec.Capture.Mode != m.mode || d.Spec.Capture.Identity != m.identity {
		t.Errorf("captured %+v, want mode %s, identity %s", d.Spec.Capture, m.mode, m.identity)
	}
}
