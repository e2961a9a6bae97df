// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memory

import (
	"maps"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/util/duration"
)

// At the limit of a pod, the kernel kills the largest process of any of its containers. That need
// not be the process that has grown.

// OfPod describes the other containers of a pod with a limit in bytes. others has their samples by
// their names. It must have a container, and each must have a sample.
func OfPod(limit int64, others map[string]Curve) *v1alpha1.PodMemory {
	var sum int64
	var largest, fastest v1alpha1.PodMemory
	for _, name := range slices.Sorted(maps.Keys(others)) {
		growth, period := others[name].growth()
		p := v1alpha1.PodMemory{
			Limit: limit, Container: name, ContainerBytes: Used(others[name].Last()),
			GrowthBytes: growth, GrowthSeconds: int64(period / time.Second),
		}
		sum += p.ContainerBytes
		if p.ContainerBytes >= largest.ContainerBytes {
			largest = p
		}
		if p.GrowthBytes > fastest.GrowthBytes {
			fastest = p
		}
	}
	named := largest
	if grewMuch(&fastest) {
		named = fastest
	}
	named.OtherBytes = sum
	return &named
}

// grewMuch reports whether the growth of the named container can explain a kill.
func grewMuch(p *v1alpha1.PodMemory) bool { return p.GrowthBytes > p.Limit/20 }

// available returns the memory that the container could use, or 0 if it has no limit.
func (k *kill) available() int64 {
	if k.pod != nil {
		return k.pod.Limit - k.pod.OtherBytes
	}
	return k.limit
}

// podWasFull reports whether the samples show that the containers together were near the limit.
func (k *kill) podWasFull() bool { return Used(k.last)+k.pod.OtherBytes >= k.pod.Limit/10*9 }

// otherGrew reports whether the growth of another container explains the kill better than this
// container's own. After a restart, the memory that is left can be too little for a start.
func (k *kill) otherGrew() bool {
	if k.pod == nil || !grewMuch(k.pod) {
		return false
	}
	own, _ := k.curve.growth()
	grewMore := k.podWasFull() && k.pod.GrowthBytes > own
	grewBefore := k.short() && k.growthTime() >= minSpan && k.pod.GrowthBytes > k.pod.Limit/4
	return grewMore || grewBefore
}

func (k *kill) growthTime() time.Duration {
	return time.Duration(max(k.pod.GrowthSeconds, 1)) * time.Second
}

// describePod adds what the other containers used.
func (k *kill) describePod(e *Explanation) {
	p := k.pod
	if k.podWasFull() {
		e.add("Together, the containers were near the pod's limit of %s.", quantity(p.Limit))
	} else {
		e.add("The other containers left %s of the pod's limit of %s.", MiB(k.available()), quantity(p.Limit))
	}
	growth := "had not grown"
	if p.GrowthBytes >= 1<<20 {
		growth = "had grown by " + MiB(p.GrowthBytes)
	}
	which := "largest"
	if grewMuch(p) {
		which = "fastest-growing"
	}
	e.add("The %s other container, %s, used %s, and %s in the last %s.", which, p.Container, MiB(p.ContainerBytes), growth,
		duration.Words(k.growthTime()))
}

// raise is like the function raise, for the limit that the container has reached.
func (k *kill) raise() string {
	if k.pod != nil {
		return "raise the pod's limit of " + quantity(k.pod.Limit) + " (spec.resources)"
	}
	return raise(k.limit)
}
