// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package scale

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	"sigs.k8s.io/yaml"
)

// Program contains the settings of a program in the Helm chart, except for its store and the files
// of its pod.
type Program struct {
	Flags, Env []string
	// MemoryLimit is in bytes.
	MemoryLimit int64
}

// FromChart returns the settings of "apiserver" or "gc" with the given values. It runs the program
// in COREDUMP_HELM; see hack/test-env.sh.
func FromChart(ctx context.Context, repo, name string, values ...string) (p Program, err error) {
	values = append([]string{"clusterName=test,image.registry=registry.example.com,store.url=s3://unused",
		"tls.existingSecret=unused,tls.caBundle=unused,capture.exitLogs=true"}, values...)
	cmd := exec.CommandContext(ctx, os.Getenv("COREDUMP_HELM"), "template", filepath.Join(repo, "artifacts", "helm", "coredump"),
		"--namespace=coredump-system", "--show-only=templates/"+name+".yaml", "--set="+strings.Join(values, ","))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return p, fmt.Errorf("helm template: %w", err)
	}
	for document := range strings.SplitSeq(string(out), "\n---\n") {
		var object struct {
			Spec struct {
				appsv1.DeploymentSpec
				batchv1.CronJobSpec
			}
		}
		if err := yaml.Unmarshal([]byte(document), &object); err != nil {
			return p, err
		}
		containers := append(object.Spec.Template.Spec.Containers, object.Spec.JobTemplate.Spec.Template.Spec.Containers...)
		if len(containers) == 0 {
			continue
		}
		c := containers[0]
		p.MemoryLimit = c.Resources.Limits.Memory().Value()
		for _, flag := range c.Args {
			if !needsPod(flag) {
				p.Flags = append(p.Flags, flag)
			}
		}
		for _, v := range c.Env {
			if from := v.ValueFrom; from != nil && from.ResourceFieldRef != nil && from.ResourceFieldRef.Resource == "limits.memory" {
				v.Value = fmt.Sprint(p.MemoryLimit / max(1, from.ResourceFieldRef.Divisor.Value()))
			} else if from != nil {
				return p, fmt.Errorf("the variable %s of %s needs a kubelet", v.Name, name)
			}
			if !needsPod(v.Value) {
				p.Env = append(p.Env, v.Name+"="+v.Value)
			}
		}
		return p, nil
	}
	return p, fmt.Errorf("the chart has no container for %s", name)
}

func needsPod(setting string) bool {
	return strings.Contains(setting, "/etc/coredump/") || strings.Contains(setting, "$(COREDUMP_STORE)")
}
