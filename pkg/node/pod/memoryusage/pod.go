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
	curves := map[string]memory.Curve{}
	for id, name := range others {
		if curve := s.curveUntilNow(id, end); curve != nil {
			curves[name] = curve
		}
	}
	if len(curves) == 0 {
		return nil
	}
	p := memory.OfPod(s.cgroups.readLimit(s.cgroups.findPod("", podUID)), curves)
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
