// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package commands

import (
	"fmt"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/plugin/clustertest"
)

// statefulSet adds statefulset/kv with the revisions good, bad and fix. Each element of pods has
// the revision and the state of a pod, as in "bad loops".
func statefulSet(c *clustertest.Cluster, applied string, start int32, pods ...string) *appsv1.StatefulSet {
	set := &appsv1.StatefulSet{ObjectMeta: clustertest.Meta("kv", minutes(3000))}
	set.Generation = 3
	set.Spec.Replicas = new(int32(len(pods)))
	set.Spec.Ordinals = &appsv1.StatefulSetOrdinals{Start: start}
	set.Spec.UpdateStrategy = partition(0)
	set.Status = appsv1.StatefulSetStatus{
		ObservedGeneration: 3, Replicas: *set.Spec.Replicas, CurrentRevision: "good", UpdateRevision: applied,
	}
	var revisions []appsv1.ControllerRevision
	for i, name := range []string{"good", "bad", "fix"} {
		r := appsv1.ControllerRevision{ObjectMeta: clustertest.Meta(name, minutes([]int{3000, 8, 2}[i])), Revision: int64(i + 1)}
		if name == applied && name == "good" {
			r.Revision = 4
		}
		r.OwnerReferences = clustertest.OwnedBy("StatefulSet", "kv")
		r.Data.Raw = fmt.Appendf(nil, `{"spec":{"template":{"spec":{"containers":[{"name":"app","image":"kv:%s"}]}}}}`, name)
		revisions = append(revisions, r)
	}
	c.Apps = map[string]any{"statefulsets": []*appsv1.StatefulSet{set}, "controllerrevisions": revisions}
	for i, text := range pods {
		revision, state, _ := strings.Cut(text, " ")
		age := map[string]time.Duration{"works": minutes(3000), "starts": time.Second}[state]
		if age == 0 {
			age = minutes(8)
		}
		p := c.Pod(fmt.Sprint("kv-", int(start)+i), age, state == "works")
		p.Labels = map[string]string{appsv1.ControllerRevisionHashLabelKey: revision}
		p.OwnerReferences = clustertest.OwnedBy("StatefulSet", "kv")
		p.Spec.Containers[0].Image = "kv:" + revision
		switch state {
		case "loops":
			crashLoop(c, p, "a", 8, 0)
		case "lacks its image":
			p.Status.ContainerStatuses[0].State = corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "ErrImagePull"}}
		}
		if revision == "good" {
			set.Status.CurrentReplicas++
		}
		if revision == applied {
			set.Status.UpdatedReplicas++
		}
	}
	return set
}

func partition(n int32) appsv1.StatefulSetUpdateStrategy {
	return appsv1.StatefulSetUpdateStrategy{
		Type: appsv1.RollingUpdateStatefulSetStrategyType, RollingUpdate: &appsv1.RollingUpdateStatefulSetStrategy{Partition: &n},
	}
}

func TestInfoSaysThatARepairHasNotReachedAPodOfAStatefulSet(t *testing.T) {
	type change func(*appsv1.StatefulSet)
	strategy := func(name appsv1.StatefulSetUpdateStrategyType) change {
		return func(s *appsv1.StatefulSet) { s.Spec.UpdateStrategy = appsv1.StatefulSetUpdateStrategy{Type: name} }
	}
	canary := func(s *appsv1.StatefulSet) { s.Spec.UpdateStrategy = partition(1) }
	second, first := []string{"good works", "bad loops"}, []string{"good loops", "good works"}
	for name, test := range map[string]struct {
		applied       string
		start         int32
		pods          []string
		change        change
		stuck, others string
	}{
		"fix":                 {applied: "fix", pods: second, stuck: "kv-1"},
		"undo":                {applied: "good", pods: second, stuck: "kv-1"},
		"missing image":       {applied: "fix", pods: []string{"good works", "bad lacks its image"}, stuck: "kv-1"},
		"partition":           {applied: "fix", pods: second, change: canary, stuck: "kv-1"},
		"below the partition": {applied: "fix", pods: first, change: canary, others: "kv-0"},
		"on both sides":       {applied: "fix", pods: []string{"good loops", "bad loops"}, change: canary, stuck: "kv-1", others: "kv-0"},
		"later ordinals":      {applied: "fix", start: 5, pods: []string{"good loops", "bad loops"}, change: canary, stuck: "kv-6", others: "kv-5"},
		"first pod":           {applied: "fix", pods: first, stuck: "kv-0"},
		"no field, first pod": {applied: "fix", pods: first, change: strategy("RollingUpdate"), others: "kv-0"},
		"no field, last pod":  {applied: "fix", pods: second, change: strategy("RollingUpdate"), stuck: "kv-1"},
		"OnDelete":            {applied: "fix", pods: second, change: strategy("OnDelete"), others: "kv-1"},
		"Recreate":            {applied: "fix", pods: second, change: strategy("Recreate"), others: "kv-1"},
		"Parallel": {
			applied: "fix", pods: second, others: "kv-1",
			change: func(s *appsv1.StatefulSet) { s.Spec.PodManagementPolicy = appsv1.ParallelPodManagement },
		},
		"not seen yet":       {applied: "fix", pods: second, change: func(s *appsv1.StatefulSet) { s.Generation++ }},
		"old pod lacks peer": {applied: "bad", pods: []string{"good loops", "bad loops"}},
		"its peer starts":    {applied: "fix", pods: []string{"good loops", "fix starts"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			if set := statefulSet(c, test.applied, test.start, test.pods...); test.change != nil {
				test.change(set)
			}
			want := []string{"!applied version, run|delete pod kv-0", "!has not reached"}
			if test.stuck != "" {
				want[0] = "applied version, run kubectl delete pod " + test.stuck + " -n shop"
			}
			if test.others != "" {
				want[1] = "The applied version has not reached " + test.others + `\.`
			}
			expectMatches(c, "info statefulset/kv", want...)
			c.Crashes = nil
			expectMatches(c, "info statefulset/kv", want...)
		})
	}
}
