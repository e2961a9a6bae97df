// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"encoding/json"
	"errors"
	"maps"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"example.io/coredump/pkg/node/pod/admission"
)

// plainPod returns a pod of the last hour that mounts the whole dump directory.
func plainPod(namespace, uid string) *corev1.Pod {
	return &corev1.Pod{
		Namespace: namespace, Name: "plain", UID: types.UID(uid), CreationTimestamp: metav1.NewTime(time.Now().Add(-time.Hour)),
		Spec: corev1.PodSpec{
			NodeName: "n1",
			Volumes: []corev1.Volume{{Name: "v",
				HostPath: &corev1.HostPathVolumeSource{Path: "/var/coredump/"}}},
			Containers: []corev1.Container{{Name: "app", VolumeMounts: []corev1.VolumeMount{{Name: "v", MountPath: "/cores"}}}},
		},
	}
}

func sourcesWith(client *fake.Clientset) *Sources {
	k := NewKubernetes(client.CoreV1(), "n1", KubernetesOptions{DumpDir: "/var/coredump"})
	return &Sources{Kubernetes: k, OwnPod: "own"}
}

func TestWhichPodsMountTheWholeDirectory(t *testing.T) {
	ago := func(d time.Duration) metav1.Time { return metav1.NewTime(time.Now().Add(-d)) }
	failed := func(before time.Duration) func(*corev1.Pod) {
		return func(p *corev1.Pod) {
			end := &corev1.ContainerStateTerminated{ContainerID: "containerd://1", ExitCode: 139,
				StartedAt: ago(time.Hour), FinishedAt: ago(before)}
			p.Status.Phase = corev1.PodFailed
			p.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "app", ContainerID: end.ContainerID,
				State: corev1.ContainerState{Terminated: end}}}
		}
	}
	for name, c := range map[string]struct {
		change func(*corev1.Pod)
		want   bool
	}{
		"at any mountPath":   {func(*corev1.Pod) {}, true},
		"created just after": {func(p *corev1.Pod) { p.CreationTimestamp = ago(-30 * time.Second) }, true},
		"created later":      {func(p *corev1.Pod) { p.CreationTimestamp = ago(-2 * time.Minute) }, false},
		"failed just before": {failed(30 * time.Second), true},
		"failed earlier":     {failed(10 * time.Minute), false},
		"own namespace":      {func(p *corev1.Pod) { p.Namespace = "coredump-system" }, false},
		"read-only":          {func(p *corev1.Pod) { p.Spec.Containers[0].VolumeMounts[0].ReadOnly = true }, false},
		"subPath":            {func(p *corev1.Pod) { p.Spec.Containers[0].VolumeMounts[0].SubPath = "shop/plain/app" }, false},
		"unknown subPath":    {func(p *corev1.Pod) { p.Spec.Containers[0].VolumeMounts[0].SubPathExpr = "$(OTHER)" }, false},
		"parent":             {func(p *corev1.Pod) { p.Spec.Volumes[0].HostPath.Path = "/" }, false},
		"claim": {func(p *corev1.Pod) {
			p.Spec.Volumes[0].VolumeSource = corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{}}
			p.Spec.Containers[0].VolumeMounts[0].MountPath = "/var/coredump"
		}, false},
	} {
		s := sourcesWith(fake.NewClientset())
		if _, known := s.MountedWhole(time.Now()); known {
			t.Fatal("the answer is known before the pods are listed")
		}
		p := plainPod("shop", "u1")
		c.change(p)
		must(t, s.Kubernetes.cache.Replace([]any{p, plainPod("coredump-system", "own")}, ""))
		if got, known := s.MountedWhole(time.Now()); got != c.want || !known {
			t.Errorf("%s: MountedWhole = %t, %t; want %t, true", name, got, known, c.want)
		}
	}
}

// Such a pod has no directory that would keep it in the file while its core waits.
func TestDeletedPodThatMountedTheWholeDirectoryIsRemembered(t *testing.T) {
	before := NewKubernetes(nil, "n1", KubernetesOptions{
		DumpDir: "/var/coredump", MayHaveFiles: func(_, _ string) bool { return false },
	})
	p := convertPod(plainPod("shop", "u1"))
	p.Deleted = time.Now().Add(-2 * IdentifyTimeout)
	p.Created = p.Deleted.Add(-time.Hour)
	before.cache.put(p)
	data, err := before.cache.encode()
	must(t, err)
	var file podFile
	s := sourcesWith(fake.NewClientset())
	must(t, json.Unmarshal(data, &file))
	must(t, errors.Join(s.Kubernetes.cache.restore(file), s.Kubernetes.cache.Replace(nil, "")))
	for after, want := range map[time.Duration]bool{30 * time.Second: true, 2 * time.Minute: false} {
		if got, _ := s.MountedWhole(p.Deleted.Add(after)); got != want {
			t.Errorf("%v after the deletion, MountedWhole = %t; want %t", after, got, want)
		}
	}
}

func TestWholeMountsHaveTheirCurrentSettings(t *testing.T) {
	off := map[string]string{admission.KeyCapture: admission.Disabled}
	namespace := func(name string, labels map[string]string) *corev1.Namespace {
		return &corev1.Namespace{Name: name, UID: types.UID(name), Labels: labels}
	}
	annotated, replaced := plainPod("pay", "annotated"), plainPod("ci", "replaced")
	annotated.Annotations, replaced.Annotations = off, off
	replaced.CreationTimestamp.Time = replaced.CreationTimestamp.Add(-time.Hour)
	client := fake.NewClientset(namespace("shop", nil), namespace("bank", off), namespace("pay", nil),
		namespace("ci", nil), annotated)
	s := sourcesWith(client)
	stale := plainPod("pay", "annotated")
	must(t, s.Kubernetes.cache.Replace([]any{plainPod("shop", "u1"), plainPod("bank", "labeled"), stale,
		replaced, plainPod("ci", "next")}, ""))
	all, err := s.WholeMounts(t.Context(), time.Now())
	got := map[string]bool{}
	for _, c := range all {
		got[c.PodUID] = admission.New(admission.Config{}).OptedOut(c.ClaimedPod())
	}
	want := map[string]bool{"u1": false, "labeled": true, "annotated": true, "replaced": true, "next": false}
	if err != nil || !maps.Equal(got, want) {
		t.Errorf("the opt-outs are %v, %v; want %v", got, err, want)
	}

	client.PrependReactor("get", "*", func(clienttesting.Action) (bool, runtime.Object, error) {
		return true, nil, errors.New("down")
	})
	s = sourcesWith(client)
	must(t, s.Kubernetes.cache.Replace([]any{plainPod("shop", "u1")}, ""))
	if _, err := s.WholeMounts(t.Context(), time.Now()); err == nil {
		t.Error("without any settings of the namespace, WholeMounts succeeds; want an error")
	}
}
