// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package memoryusage samples the memory of the containers of a node, because their cgroups are
// gone after an OOM kill. Package crash/memory explains the result.
//
// The Sampler only reads files of cgroups. It never changes a limit, delays a kill or touches a
// process. It keeps its samples in memory, so they begin anew when the node handler starts.
package memoryusage

import (
	"context"
	"sync"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/node/linux/cgroup"
)

const (
	// slowest is the interval for containers that do not grow. The other intervals differ from it
	// by a power of two, so that one wakeup serves many containers.
	slowest = 5 * time.Second
	fastest = slowest / 64
	// listInterval is the interval for noticing new containers.
	listInterval = slowest / 4
	// searchInterval is the longest interval between searches for a missing cgroup.
	searchInterval = 64 * slowest
	// maxEnded is the number of ended containers that keep their samples.
	maxEnded = 512
)

// Sampler samples the memory of all containers. It is safe for concurrent use.
type Sampler struct {
	// ReadHeap returns the heap profile of a container that has reached 75% or 90% of its limit, or
	// nil. It must respect opt-outs. It is optional, and must be set before Run.
	ReadHeap func(context.Context, cgroup.ID) *v1alpha1.HeapProfile

	cgroups   hierarchy
	list      func() []cgroup.ID
	heapReads sync.WaitGroup
	// Only Run changes running and ended, with the mutex. ended is in the order of the ends.
	running map[cgroup.ID]*container
	ended   []cgroup.ID

	mu         sync.Mutex
	containers map[cgroup.ID]*container
	reading    map[cgroup.ID]bool
}

// container is a run of a container. The mutex of the Sampler guards history, limit, kills and
// heap.
type container struct {
	// dir is the cgroup, or "" if it has not been found. It is constant after the first sample.
	dir     string
	history history
	limit   int64
	kills   kills
	heap    heapReadings
	// due is the time of the next sample since the start of Run.
	due, interval time.Duration
}

// New returns a Sampler for the directory at which /sys/fs/cgroup of the node is mounted. running
// returns the running containers. It is called often, and must not block.
func New(root string, running func() []cgroup.ID) (*Sampler, error) {
	h, err := findHierarchy(root)
	if err != nil {
		return nil, err
	}
	return &Sampler{cgroups: h, list: running, containers: map[cgroup.ID]*container{}, reading: map[cgroup.ID]bool{}}, nil
}

// Run samples until ctx ends.
func (s *Sampler) Run(ctx context.Context) {
	defer s.heapReads.Wait()
	start := time.Now()
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(s.step(ctx, start) - time.Since(start)):
		}
	}
}

// step takes the samples that are due, and returns the time of the next step since start.
func (s *Sampler) step(ctx context.Context, start time.Time) time.Duration {
	s.update()
	elapsed := time.Since(start)
	next := elapsed.Truncate(listInterval) + listInterval
	var found map[cgroup.ID]string
	for id, c := range s.running {
		if elapsed >= c.due {
			if c.dir == "" && found == nil {
				found = map[cgroup.ID]string{}
				s.cgroups.find("", found)
			}
			if c.dir == "" {
				c.dir = found[id]
			}
			c.interval = s.sample(ctx, id, c)
			c.due = elapsed.Truncate(c.interval) + c.interval
		}
		next = min(next, c.due)
	}
	return next
}

// update adds the new containers, and forgets the oldest ones that have ended.
func (s *Sampler) update() {
	listed := s.list()
	s.mu.Lock()
	defer s.mu.Unlock()
	running := make(map[cgroup.ID]*container, len(listed))
	for _, id := range listed {
		if s.containers[id] == nil {
			s.containers[id] = &container{interval: slowest / 16}
		}
		running[id] = s.containers[id]
	}
	for id := range s.running {
		if running[id] == nil {
			s.ended = append(s.ended, id)
		}
	}
	s.running = running
	for ; len(s.ended) > maxEnded; s.ended = s.ended[1:] {
		delete(s.containers, s.ended[0])
	}
}

// sample measures a container, and returns the interval until its next sample.
func (s *Sampler) sample(ctx context.Context, id cgroup.ID, c *container) time.Duration {
	if c.dir == "" {
		return min(2*c.interval, searchInterval)
	}
	s.countKills(c)
	m, err := s.cgroups.readUsage(c.dir)
	if err != nil || m.used() == 0 { // the container has ended, or runs in a sandbox such as gVisor
		return slowest
	}
	limit := s.cgroups.readLimit(c.dir) // it can change while the container runs
	m.time = time.Now()
	interval := c.history.interval(m, limit, c.interval)
	s.mu.Lock()
	defer s.mu.Unlock()
	c.history = c.history.add(m)
	c.limit = limit
	s.readHeap(ctx, id, c, m, limit)
	return interval
}
