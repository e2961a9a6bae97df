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
	"strings"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/util/atomicfile"
)

// sysctls are the settings of the machine that kubelet and the node handler change. They are
// restored in this order, so that core_pattern never names a removed program.
var sysctls = []string{
	"kernel/core_pattern", "kernel/core_pipe_limit", "fs/suid_dumpable",
	"vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops", "kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes",
}

// dumpDir is the dump directory in the manifests.
const dumpDir = "/var/coredump"

// nodeDirs are the fixed directories that only one node can use. They must be empty before a run.
var nodeDirs = []string{dumpDir, "/opt/coredump", "/var/lib/kubelet", filepath.Dir(criSocket), podLogs}

// hostDirs are all fixed directories in which a node writes files. The run removes their content if
// they had none.
var hostDirs = append([]string{"/run/coredump", "/var/lib/cni", "/var/log/containers"}, nodeDirs...)

// sharedDirs are directories that a node can create, and in which only other programs write files.
var sharedDirs = []string{"/run/netns", "/opt/containerd", "/etc/cni", "/usr/libexec/kubernetes"}

// podCgroups are the cgroups of kubelet and runc in each hierarchy.
var podCgroups = []string{"kubepods", "k8s.io"}

// state is the original state of the machine. It is saved before the first change.
type state struct {
	// BootID changes when the machine restarts; see random(4).
	BootID  string
	Sysctls map[string]string
	// Absent are the directories that did not exist, Empty those that were empty.
	Absent, Empty []string
	// Shared are the sharedDirs that did not exist.
	Shared []string
	// PrivateMount is the result of privateMount.
	PrivateMount string
	// DiscardLogs removes the logs with the other files of the run.
	DiscardLogs bool
}

func stateFile(dir string) string { return filepath.Join(dir, "state.json") }

func bootID() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id")
	return string(id)
}

// ErrInUse means that another node or container runtime runs on this machine.
var ErrInUse = errors.New("another node, or a container runtime, runs on this machine")

// prepare creates dir and saves the state of the machine.
func prepare(dir string, discardLogs bool) error {
	s := state{BootID: bootID(), Sysctls: map[string]string{}, DiscardLogs: discardLogs}
	s.Shared = slices.DeleteFunc(slices.Clone(sharedDirs), isDir)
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
	mounts, err := mountsBelow(s.Empty...)
	if err != nil {
		return err
	}
	if len(mounts) > 0 { // cleanUp would remove it
		return fmt.Errorf("%w: a file system is mounted at %s", ErrInUse, mounts[0])
	}
	for _, d := range nodeDirs {
		if entries, _ := os.ReadDir(d); len(entries) > 0 {
			return fmt.Errorf("%w: %s is not empty", ErrInUse, d)
		}
	}
	if s.PrivateMount, err = privateMount(); err != nil {
		return err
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

func isDir(path string) bool {
	info, err := os.Lstat(path)
	return err == nil && info.IsDir()
}
