// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"encoding/json"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/crash/crashgroup"
)

// detailTimeout limits requests during a crash for details without which a pod is identified too.
// Tests change it.
var detailTimeout = 300 * time.Millisecond

const (
	// maxOwners limits the owners in the cache.
	maxOwners = 4096
	// onlyMetadata is the media type with which kube-apiserver omits the spec and the status.
	onlyMetadata = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1"
)

// runResources contains the resources of owners that exist for one run, by API version and kind.
// The ClusterRole of the node handler allows to get them.
var runResources = map[[2]string]string{
	{"batch/v1", "Job"}:                  "jobs",
	{"argoproj.io/v1alpha1", "Workflow"}: "workflows",
}

// workloadName returns the name that a pod shares with other runs of its workload, or "" if there
// is none or it is unknown. It requests the owner once: a name alone does not show whether its end
// is random, as in sync-pgsql.
func (k *Kubernetes) workloadName(ctx context.Context, p *pod, timeout time.Duration) string {
	o := p.Owner
	if o == nil {
		return p.WorkloadName
	}
	resource := runResources[[2]string{o.APIVersion, o.Kind}]
	if resource == "" {
		return ""
	}
	key := [3]string{p.Namespace, o.Name, o.UID}
	if name, ok := k.owners.Get(key); ok {
		return name.(string)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	data, err := k.client.RESTClient().Get().AbsPath("/apis", o.APIVersion).Namespace(p.Namespace).Resource(resource).Name(o.Name).
		SetHeader("Accept", onlyMetadata).Do(ctx).Raw()
	var owner metav1.PartialObjectMetadata
	if err == nil {
		err = json.Unmarshal(data, &owner)
	}
	if err != nil && !apierrors.IsNotFound(err) {
		klog.FromContext(ctx).V(2).Info("Failed to get the owner of a pod; its runs count as separate workloads",
			"namespace", p.Namespace, "pod", p.Name, "err", err)
		return ""
	}
	name := ""
	if string(owner.UID) == o.UID {
		name = crashgroup.GeneratedFrom(&owner.ObjectMeta)
	}
	k.owners.Add(key, name)
	return name
}
