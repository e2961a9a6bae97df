// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"fmt"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/storage"
)

// Identify completes the record of a core file. The record contains the names of namespace, pod and
// container, which the pod claims, and the time of the crash. Fields stay empty without Kubernetes,
// and if the namespace or the pod does not exist. Identify returns an error if kube-apiserver does
// not respond and the node does not know the pod, because the record would lack the fields that
// decide who can read the dump. The caller retries later.
//
// The container has the settings of the pod and its namespace from the second of the crash or
// later. If those are unavailable, it has the last ones that the node knows for the pod.
func (s *Sources) Identify(ctx context.Context, d *v1alpha1.CoreDump) (Container, error) {
	c := Container{Namespace: d.Namespace, Pod: d.Spec.PodName, Container: d.Spec.ContainerName, Node: s.Node}
	if s.Kubernetes != nil && c.Namespace != storage.UnknownNamespace {
		if err := s.identify(ctx, &c, d.Spec.Process.Time.Time); err != nil {
			return Container{}, err
		}
	}
	c.Fill(d)
	uid, err := s.Kubernetes.ClusterUID(ctx)
	if err != nil {
		klog.FromContext(ctx).Info("[coredump] Failed to get cluster UID; gc will not notice when the namespace of this dump is deleted",
			"namespace", c.Namespace, "pod", c.Pod, "err", err)
	}
	d.Spec.ClusterUID = uid
	return c, nil
}

// identify completes a container of which only the names of the namespace, the pod and the
// container are known, and the second of its crash. It also requests the current pod, because the
// watch may be behind after a pod was replaced.
func (s *Sources) identify(ctx context.Context, c *Container, crash time.Time) error {
	k := s.Kubernetes
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	// The file of a known pod does not wait for kube-apiserver.
	suffices := func(p *pod) bool { return p != nil && p.NS != nil && !p.deletedBefore(crash) }
	if suffices(k.cache.at(c.Namespace, c.Pod, crash)) {
		ctx = WithoutCrash(ctx)
	}
	ns, err := k.namespaces.get(ctx, c.Namespace, crash)
	if err != nil {
		err = fmt.Errorf("get namespace %s: %w", c.Namespace, err)
	} else {
		_, err = k.fetchPod(ctx, c.Namespace, c.Pod)
	}
	p := k.cache.at(c.Namespace, c.Pod, crash)
	if err != nil {
		if !suffices(p) {
			return err
		}
		ns = *p.NS
	}
	ns = ns.at(crash)
	c.setNamespace(ns)
	if p == nil {
		return nil
	}
	if p.NS != nil && !p.isIn(ns) {
		if ns.UID != "" {
			return nil // the pod had this name in an earlier namespace, perhaps of another tenant
		}
		c.NamespaceLabels = p.NS.Labels // the namespace is gone, but its opt-out stays
		c.NamespaceAnnotations = p.NS.Annotations
	}
	k.addContainer(ctx, c, p)
	endOfSecond := crash.Add(time.Second - time.Nanosecond)
	c.ContainerID = s.runDuring(ctx, p, c.Container, crash, endOfSecond).ID
	return nil
}

// addContainer completes a container of a pod, except for the ID of its run.
func (k *Kubernetes) addContainer(ctx context.Context, c *Container, p *pod) {
	c.setPod(p, "")
	if known := p.container(c.Container); known != nil {
		c.ImageID = known.ImageID
	}
	c.WorkloadName = k.workloadName(ctx, p, requestTimeout)
}

// KnownContainer returns a container of the pod that had a name at the given time, if the node
// knows that pod. It sends no request. s.Kubernetes must not be nil.
func (s *Sources) KnownContainer(namespace, name, container string, at time.Time) (c Container, ok bool) {
	p := s.Kubernetes.cache.at(namespace, name, at)
	if p == nil {
		return c, false
	}
	c = Container{Container: container, Node: s.Node}
	c.setPod(p, "")
	return c, true
}

// Annotations returns the values of an annotation with AnnotationPrefix in the present and recently
// deleted pods of this node that have a name. known is false if there is no such pod, and
// kube-apiserver has not listed the pods yet.
func (s *Sources) Annotations(namespace, name, key string) (values []string, known bool) {
	if s.Kubernetes == nil {
		return nil, true
	}
	known = s.Kubernetes.HasSynced()
	for _, p := range s.Kubernetes.cache.list() {
		if p.Namespace != namespace || p.Name != name {
			continue
		}
		known = true
		if value, ok := p.Annotations[key]; ok {
			values = append(values, value)
		}
	}
	return values, known
}
