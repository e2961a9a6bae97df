// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memoryusage

import (
	"os"
	"strings"

	"example.io/coredump/pkg/node/linux/cgroup"
)

// Leftover returns how many bytes of the limit of a container the tmpfs files and the shared memory
// of its ended runs still use. They count toward the limit of the pod. The result omits what the
// last sample shows. Call it soon after the end. It needs no samples, and returns 0 if the cgroup
// of the pod is gone. s may be nil.
func (s *Sampler) Leftover(id cgroup.ID, limit int64) int64 {
	if s == nil {
		return 0
	}
	dir := s.cgroups.findPod("", id.PodUID)
	podLimit := s.cgroups.readLimit(dir)
	pod, err := s.cgroups.readUsage(dir)
	if dir == "" || podLimit == 0 || err != nil {
		return 0
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	left := pod.shared
	available := podLimit - pod.used()
	for other, c := range s.containers {
		if other.PodUID != id.PodUID || len(c.history) == 0 {
			continue
		}
		shared := c.history[len(c.history)-1].shared
		if other == id { // the run could use the memory of its own files
			available += shared
			left -= shared
		} else if s.running[other] != nil {
			left -= shared
		}
	}
	return max(min(left, limit-available), 0)
}

// findPod returns the cgroup of a pod below dir, or "". With systemd, its name has underscores.
func (h hierarchy) findPod(dir, uid string) string {
	entries, _ := os.ReadDir(h.dir + dir) // it can be removed at any time
	for _, e := range entries {
		name := strings.ReplaceAll(strings.TrimSuffix(e.Name(), ".slice"), "_", "-")
		below := dir + "/" + e.Name()
		isPod := strings.HasPrefix(name, "pod") || strings.Contains(name, "-pod")
		switch {
		case !e.IsDir() || !mayHavePods(below):
		case strings.HasSuffix(name, "pod"+uid):
			return below
		case !isPod: // containers control the names below a pod
			if found := h.findPod(below, uid); found != "" {
				return found
			}
		}
	}
	return ""
}
