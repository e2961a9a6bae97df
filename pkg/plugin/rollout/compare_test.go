// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
)

func TestCompareNamesChangesWithoutValues(t *testing.T) {
	type pod = corev1.PodTemplateSpec
	const secret = "hunter2"
	app := func(p *pod) *corev1.Container { return &p.Spec.Containers[0] }
	old := template("1.0.0", map[string]string{"pod-template-hash": "a"})
	old.Annotations = map[string]string{}
	old.Spec.InitContainers = []corev1.Container{{Name: "migrate", Image: "migrate:7"}}
	password := &corev1.SecretKeySelector{Name: "db"}
	app(&old).Env = []corev1.EnvVar{{Name: "MODE"}, {Name: "KEY", ValueFrom: &corev1.EnvVarSource{SecretKeyRef: password}}}
	app(&old).Resources.Limits = corev1.ResourceList{"memory": resource.MustParse("256Mi")}
	for _, test := range []struct {
		want   string
		change func(*pod)
	}{
		{"image 1.0.0 → 1.1.0", func(p *pod) { app(p).Image = "registry.example.com/checkout:1.1.0" }},
		{"image 1.0.0 → sha256:0123456789ab", func(p *pod) { app(p).Image += "@sha256:0123456789abcdef" }},
		{"image of migrate migrate:7 → flyway:7", func(p *pod) { p.Spec.InitContainers[0].Image = "flyway:7" }},
		{"container setup added; container migrate removed", func(p *pod) { p.Spec.InitContainers[0].Name = "setup" }},
		{"restarted", func(p *pod) { p.Annotations[restartedAt] = "now" }},
		{"annotation kubernetes.io/change-cause added", func(p *pod) { p.Annotations[changeCause] = secret }},
		{"env MODE changed", func(p *pod) { app(p).Env[0].Value = secret }},
		{`env \x1b added; env MODE removed`, func(p *pod) { app(p).Env[0].Name = "\x1b" }},
		{"env KEY (Secret db) → (Secret db2)", func(p *pod) { app(p).Env[1].ValueFrom.SecretKeyRef.Name = "db2" }},
		{"env KEY changed", func(p *pod) { app(p).Env[1] = corev1.EnvVar{Name: "KEY", Value: secret} }},
		{"arguments changed", func(p *pod) { app(p).Args = []string{secret} }},
		{"command of migrate added", func(p *pod) { p.Spec.InitContainers[0].Command = []string{secret} }},
		{"annotation token added", func(p *pod) { p.Annotations["token"] = secret }},
		{"hostname added", func(p *pod) { p.Spec.Hostname = secret }},
		{"memory limit 256Mi removed", func(p *pod) { app(p).Resources.Limits = nil }},
		{"memory limit 256Mi → 64Mi", func(p *pod) {
			app(p).Resources.Limits["memory"] = resource.MustParse("64Mi")
		}},
		{"env 0 added; env 1 added; env 2 added; env 3 added; env 4 added; env 5 added; and 3 more", func(p *pod) {
			for i := range 9 {
				app(p).Env = append(app(p).Env, corev1.EnvVar{Name: fmt.Sprint(i), Value: secret})
			}
		}},
	} {
		changed := old.DeepCopy()
		changed.Labels["pod-template-hash"] = "b"
		test.change(changed)
		if got := compare(&old, changed); got != test.want {
			t.Errorf("compare = %q, want %q", got, test.want)
		}
	}
}

func TestCommitIsLinkedOnlyWithHTTPSAndWithoutCredentials(t *testing.T) {
	const link = "https://git.example.com/shop/checkout/commit/3f1c9a7"
	for annotations, want := range map[[2]string]string{
		{"https://git.example.com/shop/checkout", "3f1c9a7"}:     link,
		{"https://git.example.com/shop/checkout.git", "3f1c9a7"}: link,
		{"https://git.example.com/shop/checkout", "../../x"}:     "",
		{"https://git.example.com/shop/checkout", ""}:            "",
		{"http://git.example.com/shop/checkout", "3f1c9a7"}:      "",
		{"https://ci:token@git.example.com/shop", "3f1c9a7"}:     "",
		{"https://git.example.com/shop?token=1", "3f1c9a7"}:      "",
		{"https://git.example.com/shop|<!channel>", "3f1c9a7"}:   "",
		{"https://git.example.com/shop\n", "3f1c9a7"}:            "",
	} {
		if got := commitURL(map[string]string{imageSource: annotations[0], imageRevision: annotations[1]}); got != want {
			t.Errorf("commitURL(%q) = %q, want %q", annotations, got, want)
		}
	}
}
