// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

//go:build e2e

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"regexp"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/test/required"
)

// The test runs alone, because a snapshot fails if the threads do not stop in time.
func TestEachKillAfterAFailedProbeNamesItsDeadlock(t *testing.T) {
	f := alone(t)
	ns := f.namespace(t, "probes")
	user := f.user(t, ns)
	pod := hanging(ns, "probed", deadlock.image, deadlock.command...)
	pod.Annotations = map[string]string{coredump.SnapshotAnnotation: "app,unready"}
	unprobed := pod.DeepCopy()
	unprobed.Name = "unprobed"
	unprobed.Spec.Containers[0].ReadinessProbe = nil
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	pod.Spec.Containers[0].LivenessProbe = &corev1.Probe{
		ProbeHandler: pod.Spec.Containers[0].ReadinessProbe.ProbeHandler, PeriodSeconds: 1, FailureThreshold: 10, TerminationGracePeriodSeconds: new(int64(1)),
	}
	f.create(t, pipe, pod)
	f.create(t, pipe, unprobed)
	for run := range int32(2) {
		f.awaitPod(t, ns, pod.Name, func(p *corev1.Pod) bool {
			return len(p.Status.ContainerStatuses) > 0 && p.Status.ContainerStatuses[0].RestartCount == run
		})
		response, err := http.Get(f.awaitHealth(t, pod) + "/stop")
		required.NoError(t, err)
		response.Body.Close()
	}
	await(t, func(ctx context.Context) error { return f.event(ctx, ns, unprobed.Name, coredump.SnapshotFailedReason) })

	var kills []v1alpha1.PodCrash
	snapshots := map[string]string{} // the IDs of their containers by name
	await(t, func(ctx context.Context) error {
		var list v1alpha1.PodCrashList
		out, err := f.get(ctx, user, api+"/namespaces/"+ns+"/podcrashes")
		if err == nil {
			err = json.Unmarshal(out, &list)
		}
		kills = nil
		for _, c := range list.Items {
			if c.Spec.Process.Snapshot {
				snapshots[c.Name] = c.Spec.ContainerID
			} else {
				kills = append(kills, c)
			}
		}
		if err == nil && (len(kills) != 2 || len(snapshots) != 2) {
			err = fmt.Errorf("%d crashes and %d snapshots, want two of each", len(kills), len(snapshots))
		}
		return err
	})
	for _, c := range kills {
		name := c.Spec.Process.LastSnapshot
		if id, exists := snapshots[name]; !exists || id != c.Spec.ContainerID {
			t.Errorf("the crash of %s names the snapshot %q, want that of its run among %v", c.Spec.ContainerID, name, snapshots)
		}
		t.Log(f.expectInfo(t, user, ns, c.Name, "(?i)deadlock", regexp.QuoteMeta(name)))
	}
	row := regexp.MustCompile(`liveness probe failed +Deadlock in .* 2 `)
	await(t, func(context.Context) error {
		if out, errs, _ := f.runPlugin(t, user, "list", "--group", "-n", ns); !row.MatchString(out) {
			return fmt.Errorf("list --group does not match %s:\n%s%s", row, out, errs)
		}
		return nil
	})
}
