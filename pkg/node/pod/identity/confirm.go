// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"fmt"
	"time"
)

// Confirm returns an Unconfirmed container with the settings that its namespace and its pod had at
// the given time or later. Those of deleted objects are the last ones that are known. Other
// containers are returned unchanged. If kube-apiserver does not respond, Confirm returns c and
// ErrUnavailable.
//
// k may be nil. The saved settings then apply, because there is no kube-apiserver.
func (k *Kubernetes) Confirm(ctx context.Context, c Container, since time.Time) (Container, error) {
	if k == nil || !c.Unconfirmed {
		return c, nil
	}
	ns, err := k.namespaces.get(ctx, c.Namespace, since.Truncate(time.Second))
	// After an outage, the watch of the pods can need a minute to connect again.
	watchIsLate := !k.HasSynced() || k.namespaces.failedSince(since)
	if err == nil && watchIsLate {
		err = k.refreshPod(ctx, &c)
	}
	if err != nil {
		return c, fmt.Errorf("%w: confirm the settings of namespace %s: %w", ErrUnavailable, c.Namespace, err)
	}
	k.cache.adoptNamespace(c.PodUID, ns)
	if p := k.cache.byUID(c.PodUID); p != nil {
		c.Labels = p.Labels
		c.Annotations = p.Annotations
		if p.NS != nil {
			c.setNamespace(*p.NS)
		}
	}
	// Without a UID, the namespace can be another one. It must not see the crash, but can opt out.
	applies := c.NamespaceUID == ns.UID || c.NamespaceUID == ""
	if applies && ns.UID != "" {
		c.NamespaceLabels = ns.Labels
		c.NamespaceAnnotations = ns.Annotations
	}
	c.Unconfirmed = false
	return c, nil
}

// resumeTimeout limits the wait for the watch of the pods after an outage.
const resumeTimeout = 2 * time.Minute

// refreshPod updates the pod of a container in the cache. Only the watch reports the last settings
// of a deleted pod, so refreshPod fails until it has done so, for at most resumeTimeout.
func (k *Kubernetes) refreshPod(ctx context.Context, c *Container) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	uid, err := k.fetchPod(ctx, c.Namespace, c.Pod)
	if err != nil || uid == c.PodUID {
		return err
	}
	p := k.cache.byUID(c.PodUID)
	if p != nil && p.Deleted.IsZero() && k.HasSynced() && k.namespaces.failedSince(time.Now().Add(-resumeTimeout)) {
		return fmt.Errorf("the watch has not yet reported the deletion of pod %s", c.Pod)
	}
	return nil
}
