// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memoryusage

import (
	"path"
	"strings"
	"time"

	"example.io/coredump/pkg/node/linux/cgroup"
)

const (
	// eventsV2 has the counter oom_kill in cgroup v2. Unlike in v1, it includes the cgroups below,
	// so that of a pod still shows a kill after the cgroup of the container is gone.
	eventsV2 = "memory.events"
	// crunSubgroup is the cgroup in which crun runs a container's processes with the systemd
	// driver, relative to the container's cgroup. See run.oci.systemd.subgroup in crun(1).
	crunSubgroup = "/container"
	// KillTime is the time for which an OOM kill of one process explains the end of its container.
	KillTime = 10 * time.Second
	// maxIncreases is the number of increases of the counter that a container keeps.
	maxIncreases = 32
)

// Kill is what the counters of OOM kills show about the end of a container.
type Kill int

const (
	// KillUnknown means that they show nothing.
	KillUnknown Kill = iota
	// KillRecent means that a process of the container was killed just before its end.
	KillRecent
	// KillInPod means that a process of some container of the pod was killed around that time.
	KillInPod
	// KillEarlier means that the container has survived all kills that were seen. A further one
	// after the last sample is possible.
	KillEarlier
	// KillOnlyEarlier is like KillEarlier, but there was no further one.
	KillOnlyEarlier
)

// kills contains the last values of the counter oom_kill.
type kills struct {
	// own and pod are those of the container, and of its pod in podDir. pod is -1 if it is unknown.
	own, pod int64
	podDir   string
	// read is the time of the values. The last kill was between after and before. after is zero if
	// the first sample already showed it.
	read, after, before time.Time
	increases           []Increase
}

// Increase is an increase of the counter oom_kill of a container. Those within a second are one.
type Increase struct {
	// Count is the new value, and Time is when a sample has shown it.
	Count int64
	Time  time.Time
	// Undated is true for the first sample, which also shows the kills before this program started.
	Undated bool
}

// Increases returns the last increases of a container, oldest first. Callers must not change them.
// s may be nil.
func (s *Sampler) Increases(id cgroup.ID) []Increase {
	if s == nil {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if c := s.containers[id]; c != nil {
		return c.kills.increases
	}
	return nil
}

// readKills returns the counter oom_kill of a cgroup, or -1 if it is unknown or dir is "".
func (h hierarchy) readKills(dir string) int64 {
	if dir == "" {
		return -1
	}
	text, _ := read(h.dir + dir + "/" + h.events)
	n, err := field(text, "oom_kill")
	if err != nil {
		return -1
	}
	return n
}

// countKills updates the counters of a container, if its cgroup still exists.
func (s *Sampler) countKills(c *container) {
	k := c.kills
	if parent := path.Dir(c.dir); s.cgroups.events == eventsV2 && strings.Contains(path.Base(parent), "pod") {
		k.podDir = parent
	}
	k.pod = s.cgroups.readKills(k.podDir) // first, so that no kill is missing in both
	k.own = s.cgroups.readKills(c.dir)
	if s.cgroups.events != eventsV2 {
		k.own += max(0, s.cgroups.readKills(c.dir+crunSubgroup))
	}
	if k.own < c.kills.own { // the runtime has removed one of these cgroups
		return
	}
	k.read = time.Now()
	if k.own > c.kills.own {
		k.after = c.kills.read
		k.before = k.read
		if n := len(k.increases); n == 0 || k.read.Sub(k.increases[n-1].Time) >= time.Second {
			k.increases = append(k.increases[max(0, n+1-maxIncreases):], Increase{k.own, k.read, k.after.IsZero()})
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if k.own > c.kills.own { // frees samples for the next worker; older kills have their record
		c.history = c.sinceKill(k.read.Add(-3 * KillTime))
	}
	c.kills = k
}

// Kill returns the evidence of OOM kills at the end of a container. limit is in bytes, or 0
// without a limit. Call it soon after the end. s may be nil.
func (s *Sampler) Kill(id cgroup.ID, end time.Time, limit int64) Kill {
	if s == nil {
		return KillUnknown
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.containers[id]
	if c == nil || end.Sub(c.kills.read) > KillTime {
		return KillUnknown
	}
	k := c.kills
	pod := s.cgroups.readKills(k.podDir)
	survived := k.own > 0 && end.Sub(k.before) > KillTime
	h := c.history.until(end)
	full := limit > 0 && len(h) > 0 && h[len(h)-1].used() >= limit/4*3
	switch {
	case !survived && end.Sub(k.after) <= KillTime+slowest:
		return KillRecent
	case k.pod >= 0 && pod > k.pod && time.Since(end) <= KillTime:
		return KillInPod
	case survived && pod == k.pod && pod >= k.own: // it is less with the mount option memory_localevents
		return KillOnlyEarlier
	case survived && pod <= k.pod && !full:
		return KillEarlier
	}
	return KillUnknown
}
