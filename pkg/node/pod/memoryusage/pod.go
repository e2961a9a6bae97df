// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memoryusage

import (
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/memory"
	"example.io/coredump/pkg/node/linux/cgroup"
)

// PodMemory describes the other containers of a pod at the end of a run. others has their names,
// and limit is the run's own limit in bytes. PodMemory returns nil if the pod's limit minus their
// memory is at least limit, or if the end is older than KillTime. s may be nil.
func (s *Sampler) PodMemory(
	podUID string, others map[cgroup.ID]string, end time.Time, limit int64,
) *v1alpha1.PodMemory {
	if s == nil || time.Since(end) > KillTime {
		return nil
	}
	p := &v1alpha1.PodMemory{}
	for id, name := range others {
		curve := s.curveUntilNow(id, end)
		if curve == nil {
			continue
		}
		used := memory.Used(curve.Last())
		p.OtherBytes += used
		if used > p.LargestBytes {
			growth, period := curve.Growth()
			p.Largest = name
			p.LargestBytes = used
			p.GrowthBytes = growth
			p.GrowthSeconds = int64(period / time.Second)
		}
	}
	if p.OtherBytes == 0 {
		return nil
	}
	p.Limit = s.cgroups.readLimit(s.cgroups.findPod("", podUID))
	if left := p.Limit - p.OtherBytes; left < 0 || left >= limit {
		return nil
	}
	return p
}

// curveUntilNow returns the samples of a container with a new one, because the last one can be
// seconds old. It returns nil unless the container has run from before a time until now.
func (s *Sampler) curveUntilNow(id cgroup.ID, since time.Time) memory.Curve {
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.running[id]
	if c == nil || len(c.history) == 0 || c.history[0].time.After(since) {
		return nil
	}
	now, err := s.cgroups.readUsage(c.dir)
	if err != nil {
		return nil
	}
	now.time = time.Now()
	return append(slices.Clone(c.history), now).samples(now.time)
}
