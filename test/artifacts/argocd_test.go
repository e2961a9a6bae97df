// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/diff"
	utilyaml "k8s.io/apimachinery/pkg/util/yaml"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
)

// An entry of resource.exclusions has the fields of FilteredResource in util/settings of Argo CD.
func TestInstructionsExcludeAllResourcesFromArgoCD(t *testing.T) {
	t.Parallel()
	notes, err := helm(t, "install", "coredump", chart, "--dry-run=client", "--no-hooks",
		"--set=image.registry=coredump.invalid,store.url=s3://coredumps,tls.existingSecret=tls").CombinedOutput()
	if err != nil {
		t.Fatalf("helm install failed: %v\n%s", err, notes)
	}
	page, err := os.ReadFile("../docs/install.md")
	if err != nil {
		t.Fatal(err)
	}
	entry := regexp.MustCompile(`(?s)resource\.exclusions.*?\n((?: +-? \w+: \[[^\n]*\n)+)`)
	want := []map[string][]string{{"apiGroups": {v1alpha1.SchemeGroupVersion.Group}, "kinds": {"*"}, "clusters": {"*"}}}
	for name, text := range map[string][]byte{"the notes": notes, "install.md": page} {
		var got []map[string][]string
		if match := entry.FindSubmatch(text); match != nil {
			err = utilyaml.Unmarshal(match[1], &got)
		}
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("resource.exclusions in %s: %v, %v, want %v", name, got, err, want)
		}
	}
	runbook, err := os.ReadFile("../docs/runbook.md")
	if err != nil || !strings.Contains(string(runbook), "[`resource.exclusions`](install.md#argo-cd)") {
		t.Errorf("the runbook does not lead to resource.exclusions: %v", err)
	}
}

// Argo CD renders the chart again for each comparison, without a cluster.
func TestRendersWithDocumentedValuesAreEqual(t *testing.T) {
	t.Parallel()
	for _, tls := range []string{"tls.certManager=true,tls.existingSecret=", "tls.existingSecret=tls,tls.caBundle=authority"} {
		values := "--set=" + tls + "," + quickStart + ",quickStart.existingSecret=account," +
			"openshift=true,monitoring.prometheusOperator=true,monitoring.dashboard=true"
		all := render(t, values)
		if again := render(t, values); !reflect.DeepEqual(all, again) {
			t.Errorf("%s: two renders differ:\n%s", tls, diff.Diff(all, again))
		}
		for _, e := range get[*appsv1.StatefulSet](t, all, "coredump-quick-start").Spec.Template.Spec.Containers[0].Env {
			if strings.HasPrefix(e.Name, "ROOT_") && e.ValueFrom.SecretKeyRef.Name != "account" {
				t.Errorf("the server reads %s from the Secret %s, want account", e.Name, e.ValueFrom.SecretKeyRef.Name)
			}
		}
		for _, p := range programs {
			if !slices.ContainsFunc(pod(t, all, p).Spec.Volumes, func(v corev1.Volume) bool {
				return v.Secret != nil && v.Secret.SecretName == "account"
			}) {
				t.Errorf("%s does not mount the Secret of the server", p)
			}
		}
	}
}

// The programs read a changed password, but the server only when it starts.
func TestNewPasswordReplacesServer(t *testing.T) {
	t.Parallel()
	server := func() corev1.PodTemplateSpec {
		return get[*appsv1.StatefulSet](t, render(t, "--set="+quickStart), "coredump-quick-start").Spec.Template
	}
	if first, second := server(), server(); reflect.DeepEqual(first, second) {
		t.Error("renders with different passwords have the same pod, so the server would reject the programs")
	}
}
