// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
)

func TestAnnotationMustNameAnEmptyDirThatAContainerWrites(t *testing.T) {
	for _, test := range []struct{ volume, defaultContainer, want string }{
		{"dumps", "", "proxy app init"},
		{"dumps", "app", "app proxy init"},
		{"dumps", "reader", "proxy app init"},
		{"../kubernetes.io~secret/token", "", "the pod has no volume"},
		{"", "", "the pod has no volume"},
		{"token", "", `the volume "token" is no emptyDir`},
		{"parts", "", "no container can write"},
	} {
		p := newPod("1", at(0))
		p.Annotations = map[string]string{coredump.CollectVolumeAnnotation: test.volume, annotationDefaultContainer: test.defaultContainer}
		emptyDir := corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}
		p.Spec.Volumes = []corev1.Volume{{Name: "dumps", VolumeSource: emptyDir}, {Name: "parts", VolumeSource: emptyDir}, {Name: "token"}}
		mounts := []corev1.VolumeMount{{Name: "dumps"}, {Name: "parts", SubPath: "a"}, {Name: "token"}}
		p.Spec.InitContainers[0].VolumeMounts = mounts
		p.Spec.Containers = []corev1.Container{
			{Name: "reader", VolumeMounts: []corev1.VolumeMount{{Name: "dumps", ReadOnly: true}}},
			{Name: "proxy", VolumeMounts: mounts},
			{Name: "app", VolumeMounts: mounts},
		}
		v := collectedVolumeOf(p)
		if got := v.Problem + strings.Join(v.Writers, " "); !strings.HasPrefix(got, test.want) || (v.Volume == "") == (v.Problem == "") {
			t.Errorf("the result for the volume %q is %+v, want %q", test.volume, v, test.want)
		}
	}
}

func TestVolumeIsSharedIfTwoContainersCanWriteAtOnce(t *testing.T) {
	mounts := []corev1.VolumeMount{{Name: "dumps"}}
	always := corev1.ContainerRestartPolicyAlways
	debugger := corev1.EphemeralContainer{EphemeralContainerCommon: corev1.EphemeralContainerCommon{Name: "other", VolumeMounts: mounts}}
	for name, test := range map[string]struct {
		others corev1.PodSpec
		want   bool
	}{
		"init container":      {corev1.PodSpec{InitContainers: []corev1.Container{{Name: "other", VolumeMounts: mounts}}}, false},
		"reader":              {corev1.PodSpec{Containers: []corev1.Container{{Name: "other", VolumeMounts: []corev1.VolumeMount{{Name: "dumps", ReadOnly: true}}}}}, false},
		"second container":    {corev1.PodSpec{Containers: []corev1.Container{{Name: "other", VolumeMounts: mounts}}}, true},
		"sidecar":             {corev1.PodSpec{InitContainers: []corev1.Container{{Name: "other", VolumeMounts: mounts, RestartPolicy: &always}}}, true},
		"ephemeral container": {corev1.PodSpec{EphemeralContainers: []corev1.EphemeralContainer{debugger}}, true},
	} {
		p := newPod("1", at(0))
		p.Annotations = map[string]string{coredump.CollectVolumeAnnotation: "dumps"}
		p.Spec = test.others
		p.Spec.Containers = append(p.Spec.Containers, corev1.Container{Name: "app", VolumeMounts: mounts})
		p.Spec.Volumes = []corev1.Volume{{Name: "dumps", VolumeSource: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}}}
		if got := collectedVolumeOf(p); got.Shared != test.want {
			t.Errorf("with a %s, the result is %+v, want shared: %t", name, got, test.want)
		}
	}
}
