// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memoryusage

import (
	"math"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/linux/cgroup"
)

// sample is a measurement in bytes.
type sample struct {
	time              time.Time
	anonymous, shared int64
}

func (s sample) used() int64 { return s.anonymous + s.shared }

// history contains samples of a whole run in constant memory, oldest first.
type history []sample

// add appends a sample. If the history is full, it drops the sample that the curve needs least: the
// one with the smallest rectangle between its neighbors. So the sample before a spike remains.
func (h history) add(s sample) history {
	h = append(h, s)
	if len(h) <= v1alpha1.MaxMemorySamples {
		return h
	}
	drop := 1
	least := math.Inf(1)
	for i := 1; i < len(h)-1; i++ {
		used := float64(h[i].used())
		height := 1 + used/16 + math.Abs(used-float64(h[i-1].used())) + math.Abs(used-float64(h[i+1].used()))
		if area := height * h[i+1].time.Sub(h[i-1].time).Seconds(); area < least {
			drop = i
			least = area
		}
	}
	return slices.Delete(h, drop, drop+1)
}

// interval returns an interval that leaves some samples until the limit, if the memory continues to
// grow as it did until m. It is at most twice the previous one, because memory grows in bursts.
func (h history) interval(m sample, limit int64, previous time.Duration) time.Duration {
	interval := min(2*previous, slowest)
	if len(h) == 0 || limit == 0 {
		return interval
	}
	last := h[len(h)-1]
	rate := float64(m.used()-last.used()) / m.time.Sub(last.time).Seconds()
	for interval > fastest && 8*rate*interval.Seconds() > float64(max(limit-m.used(), 0)) {
		interval /= 2
	}
	return interval
}

// until returns the samples of the time in which a container ran. Its cgroup outlives it, and the
// runtime notices the end only after the kernel has freed the memory. So until also omits the
// samples of the last seconds in which the memory fell.
func (h history) until(end time.Time) history {
	for n := len(h); n > 0; n-- {
		last := h[n-1]
		falling := slices.ContainsFunc(h[:n], func(s sample) bool {
			return last.used() < s.used()/10*9 && (s == h[max(n-2, 0)] || last.time.Sub(s.time) < time.Second)
		})
		if age := end.Sub(last.time); age >= 0 && (age > slowest || !falling) {
			return h[:n]
		}
	}
	return nil
}

// milliseconds returns the time from t to an end. h must have a sample. Only end lacks the
// monotonic clock, so a change of the time does not alter the curve.
func (h history) milliseconds(t, end time.Time) int64 {
	last := h[len(h)-1].time
	return max(end.Sub(last)+last.Sub(t), 0).Milliseconds()
}

// samples returns the history before an end in the form of the API.
func (h history) samples(end time.Time) (all []v1alpha1.MemorySample) {
	for _, m := range h {
		age := h.milliseconds(m.time, end)
		all = append(all, v1alpha1.MemorySample{MillisecondsBeforeExit: age, Anonymous: m.anonymous, Shared: m.shared})
	}
	return all
}

// sinceKill returns the samples since the last OOM kill before a time. Earlier ones belong to
// another worker, and would make the steady growth of each worker look like a spike.
func (c *container) sinceKill(before time.Time) history {
	h := c.history
	for _, k := range c.kills.increases {
		for k.Time.Before(before) && len(h) > 0 && h[0].time.Before(k.Time) {
			h = h[1:]
		}
	}
	return h
}

// Usage returns the memory of a container until its end. It returns nil without samples, or if s is
// nil.
func (s *Sampler) Usage(id cgroup.ID, end time.Time) *v1alpha1.MemoryUsage {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.containers[id]
	if c == nil {
		return nil
	}
	h := c.sinceKill(end.Add(-KillTime)).until(end)
	if len(h) == 0 {
		return nil
	}
	last := h[len(h)-1].time
	usage := &v1alpha1.MemoryUsage{Samples: h.samples(end)}
	if r := c.heap.keptAt(end); r.validAt(last) { // a later one is of the next worker
		usage.Heap = r.profile.DeepCopy()
		usage.Heap.MillisecondsBeforeExit = h.milliseconds(r.time, end)
		if r.earlier.validAt(last) {
			usage.EarlierHeap = r.earlier.profile.DeepCopy()
			usage.EarlierHeap.MillisecondsBeforeExit = h.milliseconds(r.earlier.time, end)
		}
	}
	return usage
}

// BeforeCrash is like Usage, for a crash by a signal.
func (s *Sampler) BeforeCrash(id cgroup.ID, crash time.Time) *v1alpha1.CrashMemory {
	usage := s.Usage(id, crash)
	if usage == nil {
		return nil
	}
	memory := &v1alpha1.CrashMemory{Samples: usage.Samples}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.containers[id]; c != nil {
		memory.Limit = c.limit
	}
	return memory
}
