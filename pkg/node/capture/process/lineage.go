// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import "example.io/coredump/pkg/node/linux/cgroup"

// lineage contains a process, its parent, and further ancestors. It is never empty, and can end at
// any ancestor, so its methods conclude nothing from the absence of one.
type lineage []relative

// runsParentsProgram reports whether the parent runs the same executable.
func (l lineage) runsParentsProgram() bool { return len(l) > 1 && l[1].runsProgramOf(&l[0]) }

// lowersCores reports whether the program has set its own soft limit for cores to 0, as GnuPG does.
// su and runuser lower the limit before they start a program, so an inherited 0 is only a default.
// The workers of a program inherit its 0, so the search ends at the first other executable.
func (l lineage) lowersCores() bool {
	if l[0].cores != coresOff {
		return false
	}
	for _, ancestor := range l[1:] {
		if ancestor.cores == coresOn {
			return true
		}
		if !ancestor.runsProgramOf(&l[0]) {
			break
		}
	}
	return false
}

// cgroup returns the cgroup that identifies the pod of the process. That is its own, unless it runs
// in a container inside a pod. With cgroup v2, Docker in a privileged pod creates its containers
// outside of the pod's cgroup (https://github.com/moby/moby/issues/45378). But they cannot leave
// the pod's PID namespace, so the outermost pod of an ancestor in an outer namespace counts.
//
// An ancestor in the same namespace proves nothing: the first process of a pod also adopts the
// orphans of processes that have entered it from other pods.
func (l lineage) cgroup() string {
	owner := l[0]
	for _, ancestor := range l[1:] {
		isOuter := !ancestor.onHost() && len(ancestor.pids) < len(owner.pids)
		if pod := ancestor.container().PodUID; isOuter && pod != "" && pod != owner.container().PodUID {
			owner = ancestor
		}
	}
	return owner.cgroup
}

// hasEntered reports whether a process in a PID namespace descends from one that has entered it.
// The runtime starts both that one and the first process from outside, and from another cgroup.
// Only the container of the pod counts, because docker exec inside it is not kubectl exec.
func (l lineage) hasEntered() bool {
	outermost := 0
	if container, err := cgroup.Parse(l.cgroup()); err == nil {
		for i, r := range l {
			if r.container() == container {
				outermost = i
			}
		}
	}
	child := l[outermost]
	for _, parent := range l[outermost+1:] {
		if len(parent.pids) < len(child.pids) && parent.cgroup != child.cgroup {
			return child.pids[len(child.pids)-1] != "1"
		}
		child = parent
	}
	return false
}
