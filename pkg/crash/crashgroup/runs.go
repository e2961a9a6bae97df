// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"regexp"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// generated matches the end of a name that the API server has generated, with the characters of
// k8s.io/apimachinery/pkg/util/rand.
var generated = regexp.MustCompile(`[-.]*[bcdfghjklmnpqrstvwxz2456789]{5}$`)

// taskName returns the name that the runs of a task of Airflow share, or "" for the labels of
// another pod. Airflow generates the names of its pods itself.
func taskName(labels map[string]string) string {
	if dag, task := labels["dag_id"], labels["task_id"]; dag != "" && task != "" {
		return dag + "." + task
	}
	return ""
}

// PodWorkloadName returns the name that a pod without an owner shares with other runs, or "".
func PodWorkloadName(m *metav1.ObjectMeta) string {
	return cmp.Or(taskName(m.Labels), GeneratedFrom(m))
}

// GeneratedFrom returns the generateName of an object without the separator at its end, or "" if
// the object has a name of its own. The API server appends five characters to at most 58; see
// SimpleNameGenerator in k8s.io/apiserver/pkg/storage/names.
func GeneratedFrom(m *metav1.ObjectMeta) string {
	const random, maxBase = 5, 58
	base := m.GenerateName[:min(len(m.GenerateName), maxBase)]
	if len(m.Name) != len(base)+random || !strings.HasPrefix(m.Name, base) {
		return ""
	}
	return strings.TrimRight(m.GenerateName, "-.")
}

// ShareWorkload assigns the crash of a pod that runs once to crash.SharedWorkload, unless it has a
// lasting name. Otherwise each run of a CI system would have its own group.
func ShareWorkload(c *v1alpha1.PodCrash) {
	if !HasLastingName(c.Labels, c.Spec.Owner, c.Spec.WorkloadName) {
		c.Spec.WorkloadName = crash.SharedWorkload
	}
}

// HasLastingName reports whether the task or the owner of a pod has the same name in each run. The
// arguments are the pod's labels, and the fields of v1alpha1.CoreDumpSpec.
func HasLastingName(labels map[string]string, owner *v1alpha1.OwnerReference, workloadName string) bool {
	if owner == nil {
		return taskName(labels) != ""
	}
	random := strings.ContainsAny(owner.Name, "0123456789") || generated.MatchString(owner.Name)
	return workloadName != "" || !random
}

// IsShared reports whether a workload, such as pod/one-off-tasks, consists of unrelated pods.
func IsShared(workload string) bool { return strings.HasSuffix(workload, "/"+crash.SharedWorkload) }

// runs contains the names of groups that may belong to a single run, by the name that they would
// have if all runs were one workload.
type runs map[string][]string

// earlierRuns finds the groups of records without spec.workloadName, which have a workload for each
// run. Their names only suggest that, so they are never merged.
func earlierRuns(groups []*Group) runs {
	r := runs{}
	for _, g := range groups {
		workload := generated.ReplaceAllString(g.Spec.Workload, "")
		if task := taskName(g.Labels); task != "" {
			workload = "pod/" + task
		}
		if !g.Runs && workload != g.Spec.Workload {
			shared := name(workload, g.Spec.Signature)
			r[shared] = append(r[shared], g.Name)
		}
	}
	return r
}

// of returns the names of the groups that count the bug of g for single runs of its workload.
func (r runs) of(g *Group) (names []string) {
	if !g.Runs {
		return nil
	}
	for _, name := range append([]string{g.Name}, g.Earlier...) {
		names = append(names, r[name]...)
	}
	return names
}
