// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/storage"
)

// PathIdentity identifies the container of a core file according to the path of the file. It is not
// verified: every process that can write to the directory can choose any path.
type PathIdentity struct {
	Namespace, Pod, Container string
}

// pathIdentity returns the identity in the path <namespace>/<pod>/<container>/.../<file>. If the
// path has fewer directories, defaults replaces the missing names. Without a default, the name of
// the pod is host, the host name (%h) in the name of the file.
func pathIdentity(name, host string, defaults PathIdentity) (PathIdentity, error) {
	dirs := strings.Split(name, "/")
	dirs = dirs[:len(dirs)-1]
	c := defaults
	for i, to := range []*string{&c.Namespace, &c.Pod, &c.Container} {
		if i < len(dirs) {
			*to = dirs[i]
		}
	}
	c.Pod = cmp.Or(c.Pod, host)
	for _, n := range []struct {
		kind, value string
		valid       func(string) bool
	}{
		{"namespace", c.Namespace, storage.ValidNamespace},
		{"pod", c.Pod, storage.ValidPod},
		{"container", c.Container, storage.ValidContainer},
	} {
		if n.value == "" {
			return c, fmt.Errorf("no %s: the path must be <namespace>/<pod>/<container>/<file>, or --default-%s must be set", n.kind, n.kind)
		}
		if !n.valid(n.value) {
			return c, fmt.Errorf("%.80q is not a valid %s name", n.value, n.kind)
		}
	}
	return c, nil
}

// unknownName replaces the name of a pod or a container that the path of a claim's core lacks.
const unknownName = "unknown"

// completed replaces each missing or invalid name below the namespace by its default, or else by
// unknownName.
func (c PathIdentity) completed(defaults PathIdentity) PathIdentity {
	if !storage.ValidPod(c.Pod) {
		c.Pod = cmp.Or(defaults.Pod, unknownName)
	}
	if !storage.ValidContainer(c.Container) {
		c.Container = cmp.Or(defaults.Container, unknownName)
	}
	return c
}

// MayHaveFiles reports whether the dump directory dir can contain a file of a pod, if c replaces
// the names that a path lacks. It is true in doubt.
func (c PathIdentity) MayHaveFiles(dir, namespace, pod string) bool {
	if c.Container != "" { // a file then needs no directory of its pod
		return true
	}
	root, err := unix.Open(dir, unix.O_PATH|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return true
	}
	defer unix.Close(root)
	fd, err := openBelow(root, path.Join(namespace, pod), unix.O_PATH|unix.O_DIRECTORY)
	if err == nil {
		unix.Close(fd)
	}
	return !errors.Is(err, fs.ErrNotExist)
}
