// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package kerneltest

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"example.io/coredump/test/required"
)

// ContainerCgroup creates a cgroup like that of a container, until the test ends. pod is the path
// of the cgroup of its pod below kubepods.
func ContainerCgroup(t testing.TB, pod, container string) string {
	t.Helper()
	return Cgroup(t, filepath.Join("kubepods", pod, container))
}

// Cgroup creates a cgroup v2 with its parents. It is removed when the test ends, with its parent.
func Cgroup(t testing.TB, name string) string {
	t.Helper()
	required.Root(t, "needs root to create a cgroup")
	for _, root := range []string{"/sys/fs/cgroup/unified", "/sys/fs/cgroup"} {
		if _, err := os.Stat(root + "/cgroup.procs"); err != nil {
			continue
		}
		path := filepath.Join(root, name)
		if err := os.MkdirAll(path, 0o755); err != nil {
			required.Missing(t, fmt.Sprintf("cannot create a cgroup: %v", err))
		}
		t.Cleanup(func() {
			_ = os.Remove(path)
			_ = os.Remove(filepath.Dir(path))
		})
		return path
	}
	required.Missing(t, "no cgroup v2")
	return ""
}

// StartIn lets a command start in a cgroup.
func StartIn(t testing.TB, cgroup string, cmd *exec.Cmd) {
	t.Helper()
	dir, err := os.Open(cgroup)
	required.NoError(t, err)
	t.Cleanup(func() { dir.Close() })
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.UseCgroupFD = true
	cmd.SysProcAttr.CgroupFD = int(dir.Fd())
}
