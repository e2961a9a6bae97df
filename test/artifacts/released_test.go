// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package artifacts

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"

	"example.io/coredump/test/released"
)

// TestNamesInManifestsOfReleasesRemain checks the names to which the patches of users refer:
// objects, containers, volumes and components.
func TestNamesInManifestsOfReleasesRemain(t *testing.T) {
	t.Parallel()
	var names []string
	for _, o := range build(t, "overlays/self-signed") {
		accessor, err := meta.Accessor(o)
		if err != nil {
			t.Fatal(err)
		}
		kind := o.GetObjectKind().GroupVersionKind().Kind
		name := accessor.GetName()
		if kind == "ConfigMap" || kind == "Secret" {
			name = hashSuffix.ReplaceAllString(name, "")
		}
		object := kind + " " + name
		names = append(names, object)
		spec := podTemplate(o).Spec
		for _, c := range spec.Containers {
			names = append(names, object+" container "+c.Name)
		}
		for _, v := range spec.Volumes {
			names = append(names, object+" volume "+v.Name)
		}
	}
	components, err := os.ReadDir("components")
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range components {
		names = append(names, "component "+c.Name())
	}
	released.CheckList(t, "manifests.txt", names)
}

// podTemplate returns the pod of a workload. It is empty for other objects.
func podTemplate(o runtime.Object) corev1.PodTemplateSpec {
	switch o := o.(type) {
	case *appsv1.DaemonSet:
		return o.Spec.Template
	case *appsv1.Deployment:
		return o.Spec.Template
	case *appsv1.StatefulSet:
		return o.Spec.Template
	case *batchv1.Job:
		return o.Spec.Template
	case *batchv1.CronJob:
		return o.Spec.JobTemplate.Spec.Template
	}
	return corev1.PodTemplateSpec{}
}

// TestChartAcceptsValuesOfReleases renders the chart with the complete values.yaml of each release,
// as users do who copied and changed it. They follow the changelog, and remove two values and the
// earlier registry.
func TestChartAcceptsValuesOfReleases(t *testing.T) {
	t.Parallel()
	if dir := released.Recording(); dir != "" {
		data, err := os.ReadFile(filepath.Join(chart, "values.yaml"))
		if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "values.yaml"), data, 0o644)); err != nil {
			t.Fatal(err)
		}
	}
	checked := 0
	for _, release := range released.Releases(t) {
		values := released.Read(t, release, "values.yaml")
		if values == nil {
			continue // the release had no chart
		}
		checked++
		file := filepath.Join(t.TempDir(), "values.yaml")
		if err := os.WriteFile(file, values, 0o600); err != nil {
			t.Fatal(err)
		}
		all := render(t, "--values="+file, "--set=image.registry=registry.example.com/x,tls.existingSecret=,recommended=null,inspectCluster=null")
		if got := fmt.Sprint(pod(t, all, "gc").Spec.Containers[0].Args); got == "" {
			t.Errorf("release %s: gc has no arguments", release)
		}
	}
	if checked == 0 {
		t.Error("no release has values")
	}
}

// With "helm upgrade --reuse-values", the values of the earlier chart replace values.yaml, so the
// defaults of later values are missing.
func TestReusedValuesOfReleasesAreRefused(t *testing.T) {
	t.Parallel()
	for _, release := range released.Releases(t) {
		values := released.Read(t, release, "values.yaml")
		if values == nil {
			continue // the release had no chart
		}
		out, err := helm(t, "template", chartWith(t, "values.yaml", values),
			"--set=image.registry=coredump.invalid,store.url=s3://coredumps,recommended=null,inspectCluster=null").CombinedOutput()
		if err == nil || !strings.Contains(string(out), "--reset-then-reuse-values") {
			t.Errorf("release %s: Helm returns %v, want a refusal that names --reset-then-reuse-values:\n%.1000s", release, err, out)
		}
	}
}
