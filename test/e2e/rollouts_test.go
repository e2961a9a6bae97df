// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/hack/images/image"
	"example.io/coredump/test/required"
)

// analysisTemplate contains the needed fields of the API of Argo Rollouts.
type analysisTemplate struct {
	Spec struct {
		Metrics []struct {
			Provider struct {
				Job struct {
					Spec json.RawMessage `json:"spec"`
				} `json:"job"`
			} `json:"provider"`
		} `json:"metrics"`
	} `json:"spec"`
}

// testExampleForArgoRollouts applies artifacts/examples/argo-rollouts to a cluster with the
// resource definitions of Argo Rollouts. It then creates the Job of the AnalysisTemplate like the
// controller, for a Deployment whose new version crashes.
func testExampleForArgoRollouts(t *testing.T, ns string) {
	f := &shared
	f.argoDefinitions(t)
	replace := strings.NewReplacer("namespace: shop", "namespace: "+ns, "registry.example.com/coredump/", image.Registry+"/")
	for _, name := range []string{"analysis.yaml", "rollout.yaml"} {
		example, err := os.ReadFile(filepath.Join(f.repo, "artifacts", "examples", "argo-rollouts", name))
		if err != nil {
			t.Fatal(err)
		}
		f.apply(t, replace.Replace(string(example)))
	}

	var template analysisTemplate
	if err := json.Unmarshal([]byte(f.admin(t, "get", "-n", ns, "analysistemplate", "crashes", "-o", "json")), &template); err != nil {
		t.Fatal(err)
	}
	spec := strings.ReplaceAll(string(template.Spec.Metrics[0].Provider.Job.Spec), "{{args.workload}}", "deployment/checkout")
	f.apply(t, fmt.Sprintf(`{"apiVersion": "batch/v1", "kind": "Job", "metadata": {"namespace": %q, "name": "gate"}, "spec": %s}`, ns, spec))
	await(t, func(ctx context.Context) error {
		job, err := f.client(t).BatchV1().Jobs(ns).Get(ctx, "gate", metav1.GetOptions{})
		if err == nil && job.Status.Failed != 1 {
			err = fmt.Errorf("the Job has the status %+v", job.Status)
		}
		return err
	})
	if out := f.admin(t, "logs", "-n", ns, "job/gate"); !strings.Contains(out, newCrash) {
		t.Errorf("the Job printed %s", out)
	}
}

// apply creates objects. Fields that the resource definitions do not contain are errors. It repeats
// that until kube-apiserver serves new resources.
func (f *fixture) apply(t *testing.T, manifest string, flags ...string) {
	t.Helper()
	await(t, func(ctx context.Context) error {
		cmd := f.cluster.Command(ctx, f.cluster.Admin, append([]string{"apply", "--validate=strict", "-f", "-"}, flags...)...)
		cmd.Stdin = strings.NewReader(manifest)
		out, err := cmd.CombinedOutput()
		if err != nil {
			err = fmt.Errorf("%w\n%s", err, out)
		}
		return err
	})
}

// argoDefinitions creates the resource definitions of Argo Rollouts in the version of
// hack/external/argo. kube-apiserver serves them a moment later, for which apply waits.
func (f *fixture) argoDefinitions(t *testing.T) {
	t.Helper()
	dir := os.Getenv("COREDUMP_ARGO")
	if dir == "" {
		required.Missing(t, "COREDUMP_ARGO is not set: hack/test-env.sh could not download Argo Rollouts")
	}
	for _, name := range []string{"analysis-template-crd.yaml", "rollout-crd.yaml"} {
		file := filepath.Join(dir, "manifests", "crds", name)
		f.admin(t, "create", "-f", file)
		t.Cleanup(func() {
			_, _ = f.cluster.Kubectl(context.Background(), f.cluster.Admin, "delete", "-f", file, "--wait=false")
		})
	}
}
