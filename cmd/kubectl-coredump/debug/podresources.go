// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"

	"example.io/coredump/pkg/plugin/cli"
)

// The default resources of the debugger. A ResourceQuota can reject a pod without them.
var (
	defaultRequests = map[string]string{"cpu": "100m", "memory": "256Mi"}
	defaultLimits   = map[string]string{"cpu": "2", "memory": "4Gi"}
)

// podResources returns the resources of the debugger for the values of --requests and --limits.
func podResources(requests, limits map[string]string) (r corev1.ResourceRequirements, err error) {
	if r.Requests, err = resourceList(defaultRequests, requests); err != nil {
		return r, cli.Usagef("--requests: %w", err)
	}
	if r.Limits, err = resourceList(defaultLimits, limits); err != nil {
		return r, cli.Usagef("--limits: %w", err)
	}
	return r, nil
}

// resourceList adds the values of a flag to the defaults. The value 0 removes a default.
func resourceList(defaults, flag map[string]string) (corev1.ResourceList, error) {
	values := maps.Clone(defaults)
	maps.Copy(values, flag)
	list := corev1.ResourceList{}
	for name, value := range values {
		q, err := resource.ParseQuantity(value)
		if err != nil || q.Sign() < 0 {
			return nil, fmt.Errorf("%s=%.80q must be a quantity such as 500m or 2Gi", name, value)
		}
		if !q.IsZero() {
			list[corev1.ResourceName(name)] = q
		}
	}
	return list, nil
}

// idleResources returns the resources of a container that only sleeps next to the debugger: its
// limits are its requests. A ResourceQuota requires the same kinds of resources for all containers.
func idleResources(debugger corev1.ResourceRequirements) corev1.ResourceRequirements {
	r := *debugger.DeepCopy()
	for name, request := range r.Requests {
		if _, limited := r.Limits[name]; limited {
			r.Limits[name] = request
		}
	}
	return r
}
