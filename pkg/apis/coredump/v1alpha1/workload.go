// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

import (
	"cmp"
	"regexp"
	"strings"
)

// scheduled matches the suffix that a CronJob appends to the names of its Jobs: the scheduled time
// in minutes.
var scheduled = regexp.MustCompile(`-\d{8}$`)

// Workload returns the controller of the pod in the form statefulset/NAME, or pod/NAME if it has
// none. For a ReplicaSet or Job, it returns the Deployment, Rollout (of Argo) or CronJob that
// created it, if any. Runs with generated names have the NAME in spec.workloadName.
func (d *CoreDump) Workload() string { return d.Spec.workload(d.Labels) }

// Workload returns the same as that of CoreDump.
func (c *PodCrash) Workload() string { return c.Spec.workload(c.Labels) }

// workload requires the labels of the pod.
func (s *CoreDumpSpec) workload(labels map[string]string) string {
	owner := s.Owner
	if owner == nil || owner.Kind == "Node" { // static pods belong to their node
		return "pod/" + cmp.Or(s.WorkloadName, s.PodName)
	}
	if hash := labels["pod-template-hash"]; owner.Kind == "ReplicaSet" && hash != "" {
		return "deployment/" + strings.TrimSuffix(owner.Name, "-"+hash)
	}
	if hash := labels["rollouts-pod-template-hash"]; owner.Kind == "ReplicaSet" && hash != "" {
		return "rollout/" + strings.TrimSuffix(owner.Name, "-"+hash)
	}
	if s.WorkloadName != "" {
		return strings.ToLower(owner.Kind) + "/" + s.WorkloadName
	}
	if name, ok := s.CronJob(); ok {
		return "cronjob/" + name
	}
	return strings.ToLower(owner.Kind) + "/" + owner.Name
}

// CronJob returns the name of the CronJob that has scheduled the pod's Job, and whether there is
// one. It derives both from the Job's name, so a manual run with another name has no CronJob.
func (s *CoreDumpSpec) CronJob() (name string, ok bool) {
	if s.Owner == nil || s.Owner.Kind != "Job" || s.WorkloadName != "" {
		return "", false
	}
	if suffix := scheduled.FindString(s.Owner.Name); suffix != "" {
		return strings.CutSuffix(s.Owner.Name, suffix)
	}
	return "", false
}
