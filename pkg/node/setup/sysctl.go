// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/osthread"
)

// Sysctl is a setting of the kernel, as a path relative to /proc/sys.
type Sysctl string

// See core(5), and suid_dumpable in proc_sys_fs(5).
const (
	CorePattern   Sysctl = "kernel/core_pattern"
	CorePipeLimit Sysctl = "kernel/core_pipe_limit"
	SuidDumpable  Sysctl = "fs/suid_dumpable"
)

// Sysctls lists all settings in the order in which they are written. The pattern is last, because
// it activates the others. Its value also shows whether an interrupted change was complete.
var Sysctls = []Sysctl{CorePipeLimit, SuidDumpable, CorePattern}

// kernelDefaults contains the values with which the kernel starts. They replace original values
// that were lost.
var kernelDefaults = Values{CorePattern: "core", CorePipeLimit: "0"}

// Values contains values of settings, without the newline at the end. Settings that are not managed
// or not readable are missing.
type Values map[Sysctl]string

// change is a new value for a setting.
type change struct {
	sysctl Sysctl
	value  string
}

// errSetSocket is wrapped if core_pattern cannot be set to a socket. The kernel accepts that only
// from the initial mount namespace.
var errSetSocket = errors.New("failed to set core_pattern to a socket in the host's mount namespace")

// read returns the first line of a setting.
func (s *Settings) read(k Sysctl) (string, error) {
	b, err := os.ReadFile(filepath.Join(s.ProcSys, string(k)))
	if err != nil {
		return "", fmt.Errorf("read kernel setting: %w", err)
	}
	line, _, _ := strings.Cut(string(b), "\n")
	return line, nil
}

// write writes settings in the given order, and returns those that were written. It reads each one
// back. If the kernel has not accepted a value, write restores the value in previous, if there is
// one, and returns an error.
func (s *Settings) write(changes []change, previous Values) (Values, error) {
	written := Values{}
	for _, c := range changes {
		if err := s.set(c.sysctl, c.value); err != nil {
			return written, err
		}
		got, err := s.read(c.sysctl)
		if err != nil {
			return written, err
		}
		if got != c.value {
			err := fmt.Errorf("the kernel did not accept %s=%q: it is %q", c.sysctl, c.value, got)
			if old, ok := previous[c.sysctl]; ok {
				err = errors.Join(err, s.set(c.sysctl, old))
			}
			return written, err
		}
		written[c.sysctl] = c.value
	}
	return written, nil
}

func (s *Settings) set(k Sysctl, value string) error {
	name := filepath.Join(s.ProcSys, string(k))
	write := func() error {
		f, err := os.OpenFile(name, os.O_WRONLY, 0)
		if err != nil {
			return fmt.Errorf("open kernel setting: %w", err)
		}
		defer f.Close()
		// The kernel takes each write(2) as a complete value.
		if _, err := f.WriteString(value + "\n"); err != nil {
			return fmt.Errorf("set %s to %q: %w", name, value, err)
		}
		return nil
	}
	err := write()
	if err == nil || k != CorePattern || !strings.HasPrefix(value, "@") || !errors.Is(err, unix.EINVAL) {
		return err
	}
	// EINVAL means that this is not the initial mount namespace; see proc_dostring_coredump in
	// fs/coredump.c of the kernel.
	name = "/proc/sys/" + string(k)
	switch err := osthread.InMountNamespace(s.Namespaces, write); {
	case errors.Is(err, unix.EINVAL): // the node's PID 1 has its own mount namespace too
		return fmt.Errorf("%w: %w; if the kubelet runs in a container, as on Talos 1.14 or later, set kernel.core_pattern "+
			"to %s in the machine configuration, and remove it after an uninstallation", errSetSocket, err, value)
	case err != nil:
		return fmt.Errorf("%w: %w", errSetSocket, err)
	}
	return nil
}
