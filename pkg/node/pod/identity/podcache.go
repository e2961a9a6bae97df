// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package identity

import (
	"cmp"
	"maps"
	"path"
	"reflect"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/cache"

	"example.io/coredump/pkg/node/linux/cgroup"
)

// Limits of the deleted pods in the cache: their number, their approximate size in bytes, and the
// time since their deletion.
const (
	maxDeleted       = 2048
	maxDeletedBytes  = 8 << 20
	deletedRetention = 24 * time.Hour
)

// podCache contains the pods of this node, and those that were deleted recently, because a dump is
// often found after its pod was deleted. It is the store of a cache.Reflector, which watches the
// pods. It is safe for concurrent use.
type podCache struct {
	mu   sync.Mutex
	pods map[string]*pod // by UID
	// synced is true if kube-apiserver has reported all pods of this node.
	synced bool
	// changed is true if there are changes that have not been saved to the file.
	changed bool
	// added contains new pods. Their namespaces are requested before a process crashes. If it is
	// full, the namespace is requested at the first crash.
	added chan *pod
	// mayHaveFiles and dumpDir are from KubernetesOptions.
	mayHaveFiles func(namespace, pod string) bool
	dumpDir      string
}

func newPodCache(o KubernetesOptions) *podCache {
	c := &podCache{pods: map[string]*pod{}, added: make(chan *pod, maxNamespaces), mayHaveFiles: o.MayHaveFiles}
	if c.mayHaveFiles == nil {
		c.mayHaveFiles = func(_, _ string) bool { return true }
	}
	if o.DumpDir != "" {
		c.dumpDir = path.Clean(o.DumpDir)
	}
	return c
}

// Transformer returns the function that converts pods before the Reflector stores them.
func (c *podCache) Transformer() cache.TransformFunc {
	return func(obj any) (any, error) { return toPod(obj), nil }
}

func toPod(obj any) *pod {
	if p, ok := obj.(*corev1.Pod); ok {
		return convertPod(p)
	}
	return obj.(*pod)
}

// Add adds a pod that kube-apiserver has reported.
func (c *podCache) Add(obj any) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.put(toPod(obj))
	return nil
}

// Update is like Add.
func (c *podCache) Update(obj any) error { return c.Add(obj) }

// Delete marks a pod as deleted.
func (c *podCache) Delete(obj any) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.remove(*toPod(obj))
	c.evict()
	return nil
}

// Replace adds all existing pods, and marks the others as deleted.
func (c *podCache) Replace(list []any, _ string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	exists := map[string]bool{}
	for _, obj := range list {
		p := toPod(obj)
		exists[p.UID] = true
		c.put(p)
	}
	for uid, p := range c.pods {
		if !exists[uid] && p.Deleted.IsZero() {
			c.remove(*p)
		}
	}
	c.evict()
	c.synced = true
	return nil
}

// Resync does nothing.
func (c *podCache) Resync() error { return nil }

// addFetched adds a pod that was requested, unless it was deleted since.
func (c *podCache) addFetched(p *pod) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := c.pods[p.UID]; old == nil || old.Deleted.IsZero() {
		c.put(p)
	}
}

// put adds or replaces a pod, which is immutable from then on.
func (c *podCache) put(p *pod) {
	p.ClaimsCores = p.ClaimsCores || p.mountsClaimAt(c.dumpDir) // a pod from the file has no mounts
	p.MountsDumpDir = p.MountsDumpDir || p.mountsWhole(c.dumpDir)
	if old := c.pods[p.UID]; old != nil {
		p.follow(old)
		p.NS = cmp.Or(p.NS, old.NS)
		if reflect.DeepEqual(old, p) {
			return
		}
	} else {
		p.Principal = p.principalAfter(p)
	}
	c.pods[p.UID] = p
	c.changed = true
	if p.NS == nil && p.Deleted.IsZero() {
		select {
		case c.added <- p:
		default:
		}
	}
}

func (c *podCache) remove(p pod) {
	p.Deleted = time.Now()
	c.put(&p)
}

// evict removes the pods that were deleted first, until the deleted pods are within the limits.
func (c *podCache) evict() {
	var deleted []*pod
	for _, p := range c.pods {
		if !p.Deleted.IsZero() {
			deleted = append(deleted, p)
		}
	}
	slices.SortFunc(deleted, func(a, b *pod) int { return b.Deleted.Compare(a.Deleted) })
	size := 0
	for i, p := range deleted {
		size += p.size()
		if i >= maxDeleted || size > maxDeletedBytes || time.Since(p.Deleted) > deletedRetention {
			delete(c.pods, p.UID)
		}
	}
}

// list returns all pods.
func (c *podCache) list() []*pod {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.pods))
}

// byUID returns the pod, or nil.
func (c *podCache) byUID(uid string) *pod {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.pods[uid]
}

// byCgroup returns the pod with the given cgroup, or nil. fromRuntime is the container at the
// runtime, or empty.
func (c *podCache) byCgroup(id cgroup.ID, fromRuntime Container) *pod {
	if p := c.byUID(id.PodUID); p != nil {
		return p
	}
	// The kubelet creates a new mirror pod if a user deletes it.
	return c.newest(func(p *pod) bool { return p.isMirrorOf(id, fromRuntime) })
}

// at returns the pod that had the name at the given time: the newest one that existed by then. It
// returns nil if there is none.
func (c *podCache) at(namespace, name string, t time.Time) *pod {
	return c.newest(func(p *pod) bool { return p.Namespace == namespace && p.Name == name && !p.Created.After(t) })
}

// newest returns the newest matching pod, or nil. Creation times are in whole seconds; of two pods
// with the same time, the one that exists or was deleted later is the newer one.
func (c *podCache) newest(match func(*pod) bool) (found *pod) {
	for _, p := range c.list() {
		if !match(p) {
			continue
		}
		if found == nil || p.Created.After(found.Created) ||
			p.Created.Equal(found.Created) && !found.Deleted.IsZero() && (p.Deleted.IsZero() || p.Deleted.After(found.Deleted)) {
			found = p
		}
	}
	return found
}
