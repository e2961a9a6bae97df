// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/installed"
	"example.io/coredump/pkg/util/words"
)

// describeImages returns a line with the tags of the programs' images, or "". A tag is listed if a
// template has it, or a pod of the node handler or the API server.
func (in *installation) describeImages() string {
	specs := map[string][]corev1.PodSpec{}
	for _, d := range installed.OfProgram(in.daemonSets, installed.NodeHandler) {
		specs[installed.NodeHandler] = append(specs[installed.NodeHandler], d.Spec.Template.Spec)
	}
	for _, d := range installed.OfProgram(in.deployments, installed.APIServer) {
		specs[installed.APIServer] = append(specs[installed.APIServer], d.Spec.Template.Spec)
	}
	for _, c := range installed.OfProgram(in.cronJobs, installed.GC) {
		specs[installed.GC] = append(specs[installed.GC], c.Spec.JobTemplate.Spec.Template.Spec)
	}
	for _, p := range in.pods {
		if program := p.Labels[installed.ProgramLabel]; program != installed.GC && p.Status.Phase == corev1.PodRunning {
			specs[program] = append(specs[program], p.Spec)
		}
	}
	var texts []string
	for _, program := range []string{installed.NodeHandler, installed.APIServer, installed.GC} {
		name := strings.TrimPrefix(program, "coredump-")
		if tags := tagsOf(name, specs[program]); tags != nil {
			texts = append(texts, name+" "+strings.Join(words.Some(tags, maxNames), " and "))
		}
	}
	return cli.Enclose("Images: ", strings.Join(texts, ", "), "")
}

// tagsOf returns the different tags of a container, in their order. An image without a tag has its
// digest instead.
func tagsOf(container string, specs []corev1.PodSpec) (tags []string) {
	for _, spec := range specs {
		i := slices.IndexFunc(spec.Containers, func(c corev1.Container) bool { return c.Name == container })
		if i < 0 {
			continue
		}
		image := spec.Containers[i].Image
		name, _, _ := strings.Cut(image, "@")
		tag := strings.TrimPrefix(name[len(crashversion.Repository(name)):], ":")
		if tag = cmp.Or(tag, crashversion.Digest(image), "latest"); !slices.Contains(tags, tag) {
			tags = append(tags, tag)
		}
	}
	return tags
}

// describeRollouts returns a line about the workloads that still have pods of an earlier template,
// or "".
func (in *installation) describeRollouts() string {
	var texts []string
	add := func(workload string, updated, all int32) {
		if updated < all {
			texts = append(texts, workload+" has "+words.Count(int(all-updated), "old pod"))
		}
	}
	for _, d := range installed.OfProgram(in.daemonSets, installed.NodeHandler) {
		add("daemonset/"+d.Name, d.Status.UpdatedNumberScheduled, d.Status.CurrentNumberScheduled)
	}
	for _, d := range installed.OfProgram(in.deployments, installed.APIServer) {
		add("deployment/"+d.Name, d.Status.UpdatedReplicas, d.Status.Replicas)
	}
	return cli.Enclose("Unfinished rollout: ", strings.Join(texts, ", and "), "")
}
