// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"context"
	"slices"
	"time"

	"example.io/coredump/pkg/util/duration"
)

// mountMargin allows for a difference between the clocks of kube-apiserver and this node.
const mountMargin = time.Minute

// MountedWhole reports whether a present or remembered pod had mounted the whole dump directory as
// a writable hostPath, within a minute of a time. The pods in the namespace of this program do not
// count, because each node handler has that mount. known is false until the pods are listed.
// s.Kubernetes must not be nil.
func (s *Sources) MountedWhole(t time.Time) (mounted, known bool) {
	known = s.Kubernetes.HasSynced()
	return known && len(s.wholeMounts(t)) > 0, known
}

// WholeMounts returns the pods that MountedWhole finds. They have their settings like the result of
// Identify, and the error is the same.
func (s *Sources) WholeMounts(ctx context.Context, t time.Time) (all []Container, _ error) {
	for _, p := range s.wholeMounts(t) {
		c := Container{Namespace: p.Namespace, Pod: p.Name}
		if err := s.identify(ctx, &c, duration.Later(t, p.Created)); err != nil {
			return nil, err
		}
		if c.PodUID != p.UID { // another pod or namespace has its name now
			c = Container{}
			c.setPod(p, "")
			if p.NS != nil {
				c.setNamespace(*p.NS)
			}
		}
		all = append(all, c)
	}
	return all, nil
}

func (s *Sources) wholeMounts(t time.Time) []*pod {
	own := s.Kubernetes.cache.byUID(s.OwnPod)
	return slices.DeleteFunc(s.Kubernetes.cache.list(), func(p *pod) bool {
		isOwn := own != nil && own.Namespace == p.Namespace
		return !p.MountsDumpDir || isOwn || p.Created.After(t.Add(mountMargin)) || p.endedBefore(t.Add(-mountMargin))
	})
}

// endedBefore reports whether the pod was deleted before a time, or had succeeded or failed.
func (p *pod) endedBefore(t time.Time) bool {
	var end time.Time
	for _, c := range p.Containers {
		if len(c.Instances) > 0 {
			end = duration.Later(end, c.Instances[0].Finished)
		}
	}
	return p.deletedBefore(t) || p.finished && !end.IsZero() && end.Before(t)
}
