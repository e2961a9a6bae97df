// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package cgroup finds the pod and the container of a process by its cgroup.
//
// A process in a container can create cgroups with any name below its own, and can have its own
// cgroup namespace. It cannot change the path of the cgroup of its container, which the kubelet and
// the runtime created. Parse therefore uses the first match from the root, and rejects paths that
// do not start at the root.
//
// corepipe uses this package, so it has no dependencies.
package cgroup

import (
	"errors"
	"fmt"
	"strings"
)

var (
	// ErrNoPod is returned for a process of the host, including the monitor process of a container
	// (conmon).
	ErrNoPod = errors.New("cgroup does not belong to a pod")
	// ErrUnclear is returned if the text is malformed or contradictory, if a path does not start at
	// the root, or if the format of the path is unknown. The process may belong to a pod, so it
	// must not be treated as a process of the host.
	ErrUnclear = errors.New("invalid or unknown cgroup")
)

// ID identifies a container by its cgroup.
type ID struct {
	// PodUID is the UID that the kubelet uses for the pod: a UUID with dashes, or 32 hex digits for
	// static pods. For a static pod it is not the UID of the mirror pod in the API, but the
	// annotation kubernetes.io/config.hash.
	PodUID string
	// ContainerID has 64 hex digits. It can be the ID of the sandbox, because the cgroups of
	// sandboxes and containers have the same format.
	ContainerID string
}

// Parse parses /proc/<pid>/cgroup, read in the initial cgroup namespace; see cgroups(7). It returns
// ErrNoPod or ErrUnclear if it finds no container.
//
// If the node is a container itself (kind, k3d), kubepods is deeper in the tree. Parse accepts
// this, and package identity checks whether the pod belongs to this node. If the node is a pod, the
// result is that pod. Parse ignores cgroups below user.slice, where users of the host can create
// them.
func Parse(text string) (ID, error) {
	// Ignore the text after the last newline, because it may be truncated.
	text, _, _ = strings.CutLast(text, "\n")
	if text == "" {
		return ID{}, unclear("/proc/<pid>/cgroup is empty")
	}
	var found ID
	var noPod error
	for line := range strings.SplitSeq(text, "\n") {
		path, err := pathOf(line)
		if err != nil {
			return ID{}, err
		}
		id, err := parsePath(path)
		switch {
		case errors.Is(err, ErrNoPod):
			// In hierarchies that the kubelet does not use, all processes are in the root.
			noPod = err
		case err != nil:
			return ID{}, err
		case found != (ID{}) && found != id:
			return ID{}, unclear("/proc/<pid>/cgroup contains two containers: %s of pod %s, and %s of pod %s",
				found.ContainerID, found.PodUID, id.ContainerID, id.PodUID)
		default:
			found = id
		}
	}
	if found == (ID{}) {
		return ID{}, noPod
	}
	return found, nil
}

// pathOf returns the path in a line <hierarchy>:<controllers>:<path>.
func pathOf(line string) (string, error) {
	number, rest, ok1 := strings.Cut(line, ":")
	_, path, ok2 := strings.Cut(rest, ":")
	if !ok1 || !ok2 || number == "" || strings.Trim(number, "0123456789") != "" || !strings.HasPrefix(path, "/") {
		return "", unclear("malformed line %.100q", line)
	}
	// The kernel adds this if the cgroup was removed while its last process was a zombie.
	return strings.TrimSuffix(path, " (deleted)"), nil
}

// parsePath parses a path, starting at the first component that contains kubepods.
func parsePath(path string) (ID, error) {
	if path == "/" {
		return ID{}, fmt.Errorf("%w: %s", ErrNoPod, path)
	}
	parts := strings.Split(path[1:], "/")
	if parts[0] == ".." {
		// The cgroup is outside of the cgroup namespace of the reader.
		return ID{}, unclear("path %.100q does not start at the root", path)
	}
	for i, part := range parts {
		if part == "user.slice" {
			break
		}
		if !strings.Contains(part, "kubepods") {
			continue
		}
		parent := ""
		if i > 0 {
			parent = parts[i-1]
		}
		id, err := parsePod(parts[i:], parent)
		if err != nil {
			return ID{}, fmt.Errorf("%w: %.300q", err, path)
		}
		return id, nil
	}
	return ID{}, fmt.Errorf("%w: %.100q", ErrNoPod, path)
}

func unclear(format string, args ...any) error {
	return fmt.Errorf("%w: "+format, append([]any{ErrUnclear}, args...)...)
}
