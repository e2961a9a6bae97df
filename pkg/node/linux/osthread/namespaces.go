// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package osthread

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// HostNamespaces returns the directory in /proc with the namespaces of the host. The process must
// share the PID namespace of the host. The namespaces are those of process 1 or, if its directory
// is not accessible, of the kernel thread kthreadd.
func HostNamespaces() string {
	const first, kthreadd = "/proc/1/ns", "/proc/2/ns"
	if _, err := os.Stat(first + "/mnt"); err == nil {
		return first
	}
	if comm, err := os.ReadFile("/proc/2/comm"); err == nil && string(comm) == "kthreadd\n" {
		return kthreadd
	}
	return first
}

// InMountNamespace calls f on a separate thread in the mount namespace in dir (see HostNamespaces),
// and returns its error. f must use absolute paths. Processes that f starts are in the namespace,
// but goroutines are not.
//
// It needs CAP_SYS_ADMIN and CAP_SYS_CHROOT, unless the caller is already in that namespace.
func InMountNamespace(dir string, f func() error) error { return runIn(dir, nil, f) }

// InNamespaces is like InMountNamespace, but also joins the network, UTS, IPC and cgroup namespaces
// if that is allowed.
func InNamespaces(dir string, f func() error) error {
	return runIn(dir, []string{"net", "uts", "ipc", "cgroup"}, f)
}

// InCgroupNamespace calls f on a separate thread in the cgroup namespace in dir (see
// HostNamespaces). Paths in /proc/<pid>/cgroup are relative to the cgroup namespace of the reader,
// and on cgroup v2 a container has its own.
//
// It needs CAP_SYS_ADMIN, unless the caller is already in that namespace.
func InCgroupNamespace(dir string, f func()) (err error) {
	Run(func() {
		if err = join(dir, "cgroup"); err == nil {
			f()
		}
	})
	return err
}

// runIn calls f in the mount namespace in dir, and in the optional ones if that is allowed.
func runIn(dir string, optional []string, f func() error) (err error) {
	Run(func() {
		for _, kind := range optional {
			_ = join(dir, kind)
		}
		if err = join(dir, "mnt"); err == nil {
			err = f()
		}
	})
	return err
}

// permissions are those of a container that may use the namespaces of the host.
const permissions = "needs hostPID: true, CAP_SYS_PTRACE and, on nodes with AppArmor, the profile Unconfined"

// join moves the calling thread to a namespace in dir, unless it is already there.
func join(dir, kind string) error {
	same, err := inNamespace(dir, kind)
	if err != nil || same {
		return err
	}
	ns, err := os.Open(filepath.Join(dir, kind))
	if err != nil {
		return fmt.Errorf("open %s namespace of the host (%s): %w", kind, permissions, err)
	}
	defer ns.Close()
	if kind == "mnt" {
		// setns(2) changes the root and the working directory, which threads share. The default
		// seccomp profiles of containers allow unshare only with CAP_SYS_ADMIN.
		err = unix.Unshare(unix.CLONE_FS)
	}
	if err == nil {
		err = unix.Setns(int(ns.Fd()), 0)
	}
	if err != nil {
		return fmt.Errorf("join the namespace %s (needs CAP_SYS_ADMIN and CAP_SYS_CHROOT): %w", ns.Name(), err)
	}
	return nil
}

func inNamespace(dir, kind string) (bool, error) {
	theirs, err := os.Stat(filepath.Join(dir, kind))
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrPermission) {
		return false, fmt.Errorf("stat %s namespace of the host (%s): %w", kind, permissions, err)
	}
	if err != nil {
		return false, fmt.Errorf("stat %s namespace of the host: %w", kind, err)
	}
	ours, err := os.Stat("/proc/thread-self/ns/" + kind)
	if err != nil {
		return false, fmt.Errorf("stat %s namespace of this process: %w", kind, err)
	}
	return os.SameFile(theirs, ours), nil
}
