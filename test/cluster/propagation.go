// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// ShareMounts lets containers see later mounts over the dump directory, as on a host with systemd.
// The default manifests need that. It must be called inside Isolated, which undoes it.
func ShareMounts() error {
	point, err := privateMount()
	if err != nil {
		return err
	}
	return setPropagation(point, unix.MS_SHARED)
}

// privateMount returns the mount point that contains the dump directory, or "" if that mount is
// shared or a slave.
func privateMount() (point string, err error) {
	info, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return "", err
	}
	var private bool
	for line := range strings.Lines(string(info)) {
		mount, _, _ := strings.Cut(line, " - ") // see proc_pid_mountinfo(5)
		fields := strings.Fields(mount)
		if relative, _ := filepath.Rel(fields[4], dumpDir); filepath.IsLocal(relative) && len(fields[4]) >= len(point) {
			point = fields[4]
			private = !slices.ContainsFunc(fields[6:], func(tag string) bool {
				return strings.HasPrefix(tag, "shared:") || strings.HasPrefix(tag, "master:")
			})
		}
	}
	if !private {
		return "", nil
	}
	return point, nil
}

// setPropagation changes a result of privateMount.
func setPropagation(point string, flag uintptr) error {
	if point == "" {
		return nil
	}
	if err := unix.Mount("", point, "", flag, ""); err != nil {
		return fmt.Errorf("change the propagation of %s: %w", point, err)
	}
	return nil
}
