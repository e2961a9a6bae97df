// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"slices"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
)

func TestPodsOfHelmTestAreLikeTheOthers(t *testing.T) {
	t.Parallel()
	all := render(t, "--set=podLabels.team=all,podAnnotations.mesh=off,image.pullSecrets={mirror}",
		"--set=image.pullPolicy=Never,nodehandler.nodeSelector.pool=crashes")
	egress := get[*networkingv1.NetworkPolicy](t, all, "egress").Spec.PodSelector.MatchLabels
	exit, check := get[*corev1.Pod](t, all, "coredump-test-exit"), get[*corev1.Pod](t, all, "coredump-test")
	for _, p := range []*corev1.Pod{exit, check} {
		checkRestricted(t, corev1.PodTemplateSpec{ObjectMeta: p.ObjectMeta, Spec: p.Spec})
		if p.Labels["team"] != "all" || p.Annotations["mesh"] != "off" || !selects(t, egress, p.Labels) {
			t.Errorf("%s has %v and %v, want team=all, mesh=off and %v", p.Name, p.Labels, p.Annotations, egress)
		}
		if len(p.Spec.ImagePullSecrets) != 1 || p.Spec.Containers[0].ImagePullPolicy != corev1.PullNever {
			t.Errorf("%s lacks the pull secret or the pull policy: %v", p.Name, p.Spec)
		}
		// Argo CD ignores this hook. With a policy for deletion, Helm 3 prints no logs.
		if p.Annotations["helm.sh/hook"] != "test" || p.Annotations["helm.sh/hook-delete-policy"] != "" {
			t.Errorf("%s has the annotations %v, want the hook test without a policy for deletion", p.Name, p.Annotations)
		}
	}
	if exit.Spec.NodeSelector["pool"] != "crashes" || exit.Annotations["coredump.example.io/capture"] != "enabled" {
		t.Errorf("%s has %v and %v, want the nodes of the node handler, and an opt-in", exit.Name, exit.Spec.NodeSelector, exit.Annotations)
	}
}

func TestHelmTestAwaitsRecordOnlyWithExits(t *testing.T) {
	t.Parallel()
	for values, want := range map[string]bool{
		"capture.exits=false": false,
		"capture.mode=file":   false,
		"capture.mode=pipe":   true,
		"capture.mode=none":   true,
		"capture.mode=file,nodehandler.extraArgs={--capture-exits}": true,
	} {
		all := render(t, "--show-only=templates/test.yaml", "--set="+values)
		args := get[*corev1.Pod](t, all, "coredump-test").Spec.Containers[0].Args
		if pods := len(list[*corev1.Pod](all)); slices.Contains(args, "--await-record") != want || (pods == 2) != want {
			t.Errorf("%s: %d pods and the arguments %q, want an exit and --await-record: %t", values, pods, args, want)
		}
	}
}

func TestAccountOfHelmTestChangesOnlyItsPods(t *testing.T) {
	t.Parallel()
	for _, rule := range get[*rbacv1.Role](t, render(t), "coredump-test").Rules {
		own := len(rule.ResourceNames) > 0 && !slices.ContainsFunc(rule.ResourceNames, func(name string) bool {
			return !strings.HasPrefix(name, "coredump-test")
		})
		for _, verb := range rule.Verbs {
			if allowed := verb == "list" || own && (verb == "get" || verb == "patch"); !allowed {
				t.Errorf("the role allows %s in %v, want only list, and get and patch for its own objects", verb, rule)
			}
		}
	}
}
