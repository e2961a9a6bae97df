// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"slices"
	"strings"
	"time"
)

// UnseenPod returns the pod that spool.Meta.LogDir names, if its namespace exists, excluded is true
// for it, and neither this node nor kube-apiserver knows the pod. ok is false in doubt, and if k is
// nil.
//
// The result has the namespace's settings at the time of the crash or later, and no labels or
// annotations of its own. It must never grant access, because the pod may have opted out by an
// annotation. It is therefore not Verified, and lacks the UID of the namespace.
func (k *Kubernetes) UnseenPod(ctx context.Context, logDir string, crash time.Time, excluded func(Container) bool) (c Container, ok bool) {
	names := strings.Split(logDir, "_")
	if k == nil || len(names) != 3 || checkNames(names[0], names[1], names[2]) != nil {
		return Container{}, false
	}
	ctx, cancel := context.WithTimeout(WithoutCrash(ctx), requestTimeout)
	defer cancel()
	ns, err := k.namespaces.get(ctx, names[0], crash.Truncate(time.Second))
	c = Container{
		Namespace: names[0], Pod: names[1], PodUID: names[2],
		NamespaceLabels: ns.Labels, NamespaceAnnotations: ns.Annotations,
	}
	if exists := err == nil && ns.UID != ""; !exists || !excluded(c) {
		return Container{}, false
	}
	_, err = k.fetchPod(ctx, c.Namespace, c.Pod) // the watch can be behind
	isIt := func(p *pod) bool { return p.Namespace == c.Namespace && (p.UID == c.PodUID || p.StaticUID == c.PodUID) }
	if err != nil || slices.ContainsFunc(k.cache.list(), isIt) {
		return Container{}, false
	}
	return c, true
}
