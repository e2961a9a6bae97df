// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/util/atomicfile"
)

// sysctls are the settings of the machine that kubelet and the node handler change. They are
// restored in this order, so that core_pattern never names a removed program.
var sysctls = []string{
	"kernel/core_pattern", "kernel/core_pipe_limit", "fs/suid_dumpable",
	"vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops", "kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes",
}

// hostDirs are the fixed directories of a node. The run removes those that it created.
var hostDirs = []string{
	"/var/coredump", "/opt/coredump", "/run/coredump", "/var/lib/kubelet", "/var/lib/cni", "/var/log/containers", "/var/log/pods", "/run/containerd", "/run/netns",
	"/opt/containerd", "/etc/cni", "/usr/libexec/kubernetes",
}

// podCgroups are the cgroups of kubelet and runc in each hierarchy.
var podCgroups = []string{"kubepods", "k8s.io"}

// state is the original state of the machine. It is saved before the first change.
type state struct {
	Sysctls map[string]string
	// Absent are the directories that did not exist, Empty those that were empty.
	Absent, Empty []string
	// DiscardLogs removes the logs with the other files of the run.
	DiscardLogs bool
}

func stateFile(dir string) string { return filepath.Join(dir, "state.json") }

// ErrInUse means that another node or container runtime runs on this machine.
var ErrInUse = errors.New("another node, or a container runtime, runs on this machine")

// prepare creates dir and saves the state of the machine.
func prepare(dir string, discardLogs bool) error {
	s := state{Sysctls: map[string]string{}, DiscardLogs: discardLogs}
	for _, h := range hierarchies() {
		for _, name := range append(podCgroups, cgroupName) {
			if populated(filepath.Join(h, name)) {
				return fmt.Errorf("%w: processes are in %s", ErrInUse, filepath.Join(h, name))
			}
		}
	}
	for _, name := range sysctls {
		if value, err := os.ReadFile(filepath.Join("/proc/sys", name)); err == nil {
			s.Sysctls[name] = strings.TrimSuffix(string(value), "\n")
		}
	}
	// An earlier run was killed and its state is lost. The program in its pattern no longer exists.
	if leftByRun(s.Sysctls["kernel/core_pattern"]) {
		s.Sysctls["kernel/core_pattern"] = "core"
		s.Sysctls["kernel/core_pipe_limit"] = "0"
	}
	for _, d := range hostDirs {
		entries, err := os.ReadDir(d)
		switch {
		case errors.Is(err, fs.ErrNotExist):
			s.Absent = append(s.Absent, d)
		case err == nil && len(entries) == 0:
			s.Empty = append(s.Empty, d)
		}
	}
	for _, d := range []string{"/var/coredump", "/opt/coredump", filepath.Dir(criSocket), podLogs} {
		if entries, _ := os.ReadDir(d); len(entries) > 0 {
			return fmt.Errorf("%w: %s is not empty", ErrInUse, d)
		}
	}
	if err := errors.Join(os.MkdirAll(dir, 0o755), checkOwner(dir)); err != nil {
		return err
	}
	data, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return atomicfile.Write(stateFile(dir), bytes.NewReader(data), 0o600)
}

// leftByRun reports whether a value of core_pattern comes from a node or a test of this project.
func leftByRun(pattern string) bool {
	path := strings.TrimLeft(pattern, "|@")
	return strings.Contains(path, "coredump-test-") || slices.ContainsFunc(
		[]string{"/opt/coredump/", "/var/coredump/", "/run/coredump/"},
		func(dir string) bool { return strings.HasPrefix(path, dir) })
}

// checkOwner returns an error if dir belongs to another user, who could then select the files that
// cleanUp removes.
func checkOwner(dir string) error {
	var stat unix.Stat_t
	if err := unix.Lstat(dir, &stat); err != nil {
		return err
	}
	if int(stat.Uid) != os.Geteuid() {
		return fmt.Errorf("%s belongs to another user; remove it", dir)
	}
	return nil
}

// cleanUp restores the state that was saved in dir. Without a saved state it does nothing.
func cleanUp(dir string) error {
	data, err := os.ReadFile(stateFile(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var s state
	if err == nil {
		err = errors.Join(checkOwner(dir), json.Unmarshal(data, &s))
	}
	if err != nil {
		return fmt.Errorf("state of the last run: %w", err)
	}
	if err := errors.Join(restoreSysctls(s), killAll(), unmountBelow(slices.Concat(s.Absent, s.Empty, []string{dir})...)); err != nil {
		return err // the saved state remains for the next run, and no files are removed through a mount
	}
	var errs []error
	if !s.DiscardLogs {
		errs = append(errs, saveLogs(dir))
	}
	for _, d := range s.Absent {
		errs = append(errs, os.RemoveAll(d))
	}
	for _, d := range s.Empty {
		entries, _ := os.ReadDir(d)
		for _, e := range entries {
			errs = append(errs, os.RemoveAll(filepath.Join(d, e.Name())))
		}
	}
	errs = append(errs, restoreSysctls(s)) // again, because the node handler may have restored its own settings before it ended
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return removeRun(dir, os.RemoveAll)
}

// removeRun removes dir, and its state file last. Otherwise a kill would leave a part of the bucket
// or of etcd without the state file, and the next run would start with them.
func removeRun(dir string, remove func(path string) error) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if path := filepath.Join(dir, entry.Name()); path != stateFile(dir) {
			if err := remove(path); err != nil {
				return err
			}
		}
	}
	return remove(dir)
}

func restoreSysctls(s state) error {
	var errs []error
	for _, name := range sysctls {
		value, known := s.Sysctls[name]
		path := filepath.Join("/proc/sys", name)
		if now, err := os.ReadFile(path); !known || err == nil && strings.TrimSuffix(string(now), "\n") == value {
			continue
		}
		if err := os.WriteFile(path, []byte(value), 0); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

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

func isDir(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir()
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

// unmountBelow removes all mounts below the directories in reverse order.
func unmountBelow(dirs ...string) error {
	info, err := os.ReadFile("/proc/self/mountinfo")
	if err != nil {
		return err
	}
	var errs []error
	lines := strings.Split(string(info), "\n")
	slices.Reverse(lines)
	for _, line := range lines {
		fields := strings.Fields(line)
		if len(fields) < 5 {
			continue
		}
		point := fields[4]
		if !slices.ContainsFunc(dirs, func(d string) bool { return point == d || strings.HasPrefix(point, d+"/") }) {
			continue
		}
		if err := unix.Unmount(point, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW); err != nil && err != unix.EINVAL {
			errs = append(errs, fmt.Errorf("unmount %s: %w", point, err))
		}
	}
	return errors.Join(errs...)
}

// saveLogs copies the logs of the run to a directory that is not removed.
func saveLogs(dir string) error {
	logs := dir + ".logs"
	if err := os.RemoveAll(logs); err != nil {
		return err
	}
	if err := os.Mkdir(logs, 0o755); err != nil {
		return err
	}
	if err := CopyLogs(dir, logs); err != nil {
		return err
	}
	if isDir(podLogs) {
		return os.CopyFS(filepath.Join(logs, "pods"), os.DirFS(podLogs))
	}
	return nil
}
