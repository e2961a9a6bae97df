// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package memoryusage

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/cgroup"
)

// hierarchy is the tree of cgroups with the memory controller, and the names in its version. See
// cgroup-v2.rst and cgroup-v1/memory.rst in Documentation/admin-guide of Linux.
type hierarchy struct {
	dir string
	// limit and events are files. anonymous and shared are fields of memory.stat.
	limit, events, anonymous, shared string
}

// findHierarchy returns the hierarchy in root, at which /sys/fs/cgroup of the node is mounted.
func findHierarchy(root string) (hierarchy, error) {
	v1 := hierarchy{path.Join(root, "memory"), "memory.limit_in_bytes", "memory.oom_control", "total_rss", "total_shmem"}
	if _, err := os.Stat(path.Join(v1.dir, v1.limit)); err == nil {
		return v1, nil
	}
	controllers, err := os.ReadFile(path.Join(root, "cgroup.controllers"))
	if !strings.Contains(string(controllers), "memory") {
		return hierarchy{}, fmt.Errorf("find the memory controller of cgroup v1 or v2 in %s: %w", root, cmp.Or(err, os.ErrNotExist))
	}
	return hierarchy{root, "memory.max", eventsV2, "anon", "shmem"}, nil
}

// find adds the cgroups of the containers below dir to found. The paths are relative to the
// hierarchy, and its root is "".
func (h hierarchy) find(dir string, found map[cgroup.ID]string) {
	if id, err := cgroup.Parse("0::" + dir + "\n"); err == nil {
		found[id] = dir // the container controls the names below it
		return
	}
	if !mayHavePods(dir) {
		return
	}
	entries, _ := os.ReadDir(h.dir + dir) // it can be removed at any time
	for _, e := range entries {
		if e.IsDir() {
			h.find(dir+"/"+e.Name(), found)
		}
	}
}

// mayHavePods reports whether containers can be below a cgroup. At most two directories precede the
// first name with kubepods, as in system.slice/containerd.service; see package cgroup.
func mayHavePods(dir string) bool {
	depth := strings.Count(dir, "/")
	return depth <= 2 || depth <= 5 && strings.Contains(dir, "kubepods")
}

// readUsage returns the memory of a cgroup. It does not use memory.current, because the page cache
// fills each limit.
func (h hierarchy) readUsage(dir string) (s sample, err error) {
	stat, err := read(h.dir + dir + "/memory.stat")
	if err != nil {
		return s, err
	}
	if s.anonymous, err = field(stat, h.anonymous); err == nil {
		s.shared, err = field(stat, h.shared)
	}
	return s, err
}

// field returns the number after a name in a file of a cgroup.
func field(text, name string) (int64, error) {
	_, rest, _ := strings.Cut("\n"+text, "\n"+name+" ")
	value, _, _ := strings.Cut(rest, "\n")
	return strconv.ParseInt(value, 10, 64)
}

// readLimit returns the limit of a cgroup, or 0 if it has none. That is "max" in v2, and almost the
// largest number in v1.
func (h hierarchy) readLimit(dir string) int64 {
	text, _ := read(h.dir + dir + "/" + h.limit)
	limit, err := strconv.ParseInt(strings.TrimSpace(text), 10, 64)
	if err != nil || limit > 1<<60 {
		return 0
	}
	return limit
}

// read returns the first page of a file of a cgroup. It needs a third of the system calls of
// os.ReadFile.
func read(path string) (string, error) {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return "", err
	}
	defer unix.Close(fd)
	var page [4096]byte
	n, err := unix.Read(fd, page[:])
	return string(page[:max(n, 0)]), err
}
