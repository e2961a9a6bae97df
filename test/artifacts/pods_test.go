// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

// allPods renders the chart with quickStart, and returns its pods by their label for the name.
func allPods(t *testing.T, args ...string) map[string]corev1.PodTemplateSpec {
	t.Helper()
	pods := map[string]corev1.PodTemplateSpec{}
	for _, o := range render(t, append(args, "--set="+quickStart)...) {
		if p := podTemplate(o); p.Spec.Containers != nil {
			pods[p.Labels["app.kubernetes.io/name"]] = p
		}
	}
	if len(pods) != 6 {
		t.Fatalf("%d pods with different names, want 3 of programs, 2 for uninstalling and the store", len(pods))
	}
	return pods
}

// With the sidecar of a service mesh, the Job of "helm uninstall" would never end.
func TestLabelsOfProgramsReachAllPods(t *testing.T) {
	t.Parallel()
	const off = `{"sidecar.istio.io/inject": "false"}`
	for name, p := range allPods(t, "--set-json=nodehandler.podLabels="+off+",apiserver.podLabels="+off+",gc.podLabels="+off) {
		if p.Labels["sidecar.istio.io/inject"] != "false" {
			t.Errorf("%s does not opt out of the sidecar: %v", name, p.Labels)
		}
	}
}

func TestCommonValuesReachAllPods(t *testing.T) {
	t.Parallel()
	pods := allPods(t, "--set=podLabels.team=all,podAnnotations.mesh=off,image.pullSecrets={mirror},image.pullPolicy=Never",
		"--set=nodehandler.podLabels.team=nodes,apiserver.podLabels=null,gc.podAnnotations.role=gc",
		`--set=gc.podLabels.app\.kubernetes\.io/part-of=platform`)
	for name, p := range pods {
		team := "all"
		if name == "coredump-nodehandler" || name == "coredump-uninstall" {
			team = "nodes"
		}
		if p.Labels["team"] != team || p.Annotations["mesh"] != "off" {
			t.Errorf("%s has the labels %v and annotations %v, want team=%s and mesh=off", name, p.Labels, p.Annotations, team)
		}
		if name != "coredump-gc" && (p.Annotations["role"] != "" || p.Labels["app.kubernetes.io/part-of"] != "coredump") {
			t.Errorf("%s has the annotations or the identity of gc: %v, %v", name, p.Annotations, p.Labels)
		}
		if !slices.Equal(p.Spec.ImagePullSecrets, []corev1.LocalObjectReference{{Name: "mirror"}}) {
			t.Errorf("%s has the pull secrets %v, want mirror", name, p.Spec.ImagePullSecrets)
		}
		for _, c := range slices.Concat(p.Spec.InitContainers, p.Spec.Containers) {
			if strings.HasPrefix(c.Image, "coredump.invalid/") && c.ImagePullPolicy != corev1.PullNever {
				t.Errorf("%s: container %s has the pull policy %q, want Never", name, c.Name, c.ImagePullPolicy)
			}
		}
	}
}
