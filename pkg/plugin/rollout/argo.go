// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"context"
	"encoding/json"
	"strconv"

	appsv1 "k8s.io/api/apps/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
)

// Argo Rollouts uses another label and annotation for its ReplicaSets than Deployments.
const (
	argoLabel  = "rollouts-pod-template-hash"
	argoNumber = "rollout.argoproj.io/revision"
)

// argoRollout contains the needed fields of a Rollout, in the API argoproj.io/v1alpha1.
type argoRollout struct {
	metav1.ObjectMeta `json:"metadata"`
	Status            struct {
		CurrentPodHash             string                       `json:"currentPodHash"`
		StableRS                   string                       `json:"stableRS"`
		ObservedGeneration         string                       `json:"observedGeneration"`
		WorkloadObservedGeneration string                       `json:"workloadObservedGeneration"`
		Conditions                 []appsv1.DeploymentCondition `json:"conditions"`
	} `json:"status"`
}

func readArgo(ctx context.Context, c kubernetes.Interface, namespace string) ([]*argoRollout, error) {
	path := "/apis/argoproj.io/v1alpha1/"
	if namespace != "" {
		path += "namespaces/" + namespace + "/"
	}
	data, err := c.AppsV1().RESTClient().Get().AbsPath(path + "rollouts").DoRaw(ctx)
	var list struct{ Items []argoRollout }
	if err == nil {
		err = json.Unmarshal(data, &list)
	}
	all := make([]*argoRollout, len(list.Items))
	for i := range all {
		all[i] = &list.Items[i]
	}
	return all, err
}

func ofArgo(r *argoRollout, sets []appsv1.ReplicaSet) *Workload {
	w := newWorkload("rollout", &r.ObjectMeta, argoLabel)
	w.progressed = progressed(r.Status.Conditions)
	w.Argo = true
	w.Manual = true
	w.Stable = r.Status.StableRS
	current := r.Status.CurrentPodHash
	referenced, _ := strconv.ParseInt(r.Annotations["rollout.argoproj.io/workload-generation"], 10, 64) // of spec.workloadRef
	if behind(r.Status.ObservedGeneration, r.Generation) || behind(r.Status.WorkloadObservedGeneration, referenced) {
		current = ""
	}
	w.setReplicaSets(sets, argoNumber, current)
	return w
}

// behind reports whether a status describes an earlier generation. Before Argo Rollouts 0.10, it
// contained a hash.
func behind(observed string, generation int64) bool {
	n, err := strconv.ParseInt(observed, 10, 64)
	return err == nil && n < generation
}
