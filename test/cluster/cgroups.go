// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sys/unix"
)

// hierarchies returns the directories of the cgroup hierarchies: one with cgroup v2, several with
// v1.
func hierarchies() []string {
	mounts, _ := filepath.Glob("/sys/fs/cgroup/*")
	return append([]string{"/sys/fs/cgroup"}, mounts...)
}

// killTimeout is the time in which killed processes must end. Processes that dump core need longer.
const killTimeout = 30 * time.Second

// killAll kills all processes in the cgroups of the run and of its pods, and removes the cgroups.
func killAll() error {
	var dirs []string
	for _, h := range hierarchies() {
		// The cgroup of the run comes first, so that kubelet and containerd start no more pods.
		for _, name := range append([]string{cgroupName}, podCgroups...) {
			if dir := filepath.Join(h, name); isDir(dir) {
				dirs = append(dirs, dir)
			}
		}
	}
	slices.SortStableFunc(dirs, func(a, b string) int { return rank(a) - rank(b) })
	var errs []error
	for _, dir := range dirs {
		if err := killCgroup(dir); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func rank(dir string) int {
	if filepath.Base(dir) == cgroupName {
		return 0
	}
	return 1
}

// populated reports whether a cgroup or one of its children contains processes. Empty ones may
// belong to other programs, and kubelet removes them itself.
func populated(dir string) (found bool) {
	_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			procs, _ := os.ReadFile(filepath.Join(path, "cgroup.procs"))
			found = found || len(procs) > 0
		}
		return nil
	})
	return found
}

// killCgroup kills all processes in a cgroup and its children, and removes the cgroups.
func killCgroup(dir string) error {
	var err error
	for deadline := time.Now().Add(killTimeout); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		var all []string
		_ = filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
			if err == nil && d.IsDir() {
				all = append(all, path)
			}
			return nil
		})
		slices.Reverse(all)
		err = nil
		for _, d := range all {
			_ = os.WriteFile(filepath.Join(d, "cgroup.kill"), []byte("1"), 0)
			procs, _ := os.ReadFile(filepath.Join(d, "cgroup.procs"))
			for field := range bytes.FieldsSeq(procs) {
				if pid, e := strconv.Atoi(string(field)); e == nil && pid > 1 {
					_ = unix.Kill(pid, unix.SIGKILL)
				}
			}
			if e := unix.Rmdir(d); e != nil && e != unix.ENOENT {
				err = fmt.Errorf("remove cgroup %s: %w", d, e)
			}
		}
		if err == nil {
			return nil
		}
	}
	return err
}
