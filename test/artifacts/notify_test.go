// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	networkingv1 "k8s.io/api/networking/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestNotifyCanReadNeitherLogsNorTheStore(t *testing.T) {
	t.Parallel()
	all := render(t, "--show-only=templates/notify.yaml", "--set="+quickStart+",monitoring.prometheusOperator=true",
		"--set=notify.alertmanagers={http://a.invalid:9093/x,https://b.invalid},notify.labels={team},notify.secret=mine")
	p := get[*appsv1.Deployment](t, all, "coredump-notify").Spec.Template
	checkRestricted(t, p)
	get[*unstructured.Unstructured](t, all, "coredump-notify") // the PodMonitor
	c := p.Spec.Containers[0]
	if len(p.Spec.Volumes) != 1 || p.Spec.Volumes[0].Secret.SecretName != "mine" || len(c.EnvFrom) > 0 {
		t.Errorf("the pod has %v and %v, want only the Secret for Alertmanager", p.Spec.Volumes, c.EnvFrom)
	}
	if c.Args[1] != "--alertmanager=http://a.invalid:9093/x,https://b.invalid" || !slices.Contains(c.Args, "--label=team") {
		t.Errorf("the arguments are %q, want both Alertmanagers and the label", c.Args)
	}
	var got []string
	for _, b := range list[*rbacv1.ClusterRoleBinding](all) {
		got = append(got, b.RoleRef.Name)
	}
	for _, r := range get[*rbacv1.ClusterRole](t, all, "coredump-notify").Rules {
		got = append(got, fmt.Sprint(r.Verbs, r.APIGroups))
	}
	for _, port := range get[*networkingv1.NetworkPolicy](t, all, "notify").Spec.Egress[0].Ports {
		got = append(got, port.Port.String())
	}
	if want := "coredump-notify, coredump-viewer, [list] [apps], [list] [argoproj.io], 9093, 443"; strings.Join(got, ", ") != want {
		t.Errorf("the roles, rules and ports are %q, want %s", got, want)
	}
}
