// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"strings"
	"testing"

	appsv1 "k8s.io/api/apps/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/timeline"
)

func TestUndoReturnsToTheLastGoodVersion(t *testing.T) {
	// v2 was rolled back to v1, and v4 is the current version.
	sets := []appsv1.ReplicaSet{
		*replicaSet("v1", 0, 3, 0), *replicaSet("v2", 10, 2, 0), *replicaSet("v3", 20, 4, 0), *replicaSet("v4", 30, 5, 1),
	}
	w := ofDeployment(&appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: template("v4", nil)}}, sets)
	for crashed, want := range map[string]int64{"v4": 4, "v2 v4": 3, "v3 v4": 3, "v3": 0, "v1 v4": 0, "": 0} {
		g := &v1alpha1.CrashGroup{}
		for revision := range strings.FieldsSeq(crashed) {
			g.Status.Versions = append(g.Status.Versions, v1alpha1.CrashVersion{Revision: revision})
		}
		change := w.Origin(timeline.New(&w.Workload, []*v1alpha1.CrashGroup{g}, begin), g, true)
		if got := cmp.Or(change, &v1alpha1.VersionChange{}).UndoRevision; got != want {
			t.Errorf("after crashes in %q, the revision for undo is %d, want %d", crashed, got, want)
		}
	}
}

func TestEndedGroupHasNoUndoCommand(t *testing.T) {
	sets := []appsv1.ReplicaSet{*replicaSet("v1", 0, 1, 0), *replicaSet("v2", 10, 2, 1)}
	w := ofDeployment(&appsv1.Deployment{Spec: appsv1.DeploymentSpec{Template: template("v2", nil)}}, sets)
	const undo = "kubectl rollout undo deployment/checkout -n shop --to-revision=1"
	for endedWith, want := range map[string]string{"": undo, "v2": ""} {
		g := &v1alpha1.CrashGroup{}
		g.Namespace = "shop"
		g.Spec.Workload = "deployment/checkout"
		g.Status.Versions = []v1alpha1.CrashVersion{{Revision: "v2"}}
		g.Status.EndedWith = endedWith
		change := w.Origin(timeline.New(&w.Workload, []*v1alpha1.CrashGroup{g}, begin), g, true)
		g.Status.Workload = &v1alpha1.WorkloadStatus{Change: change}
		if got := crashgroup.UndoCommand(g); got != want {
			t.Errorf("with endedWith %q, UndoCommand = %q, want %q", endedWith, got, want)
		}
	}
}
