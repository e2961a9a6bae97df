// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// supportsSockets reports whether the kernel supports core dump sockets with a request before each
// dump (a pattern with @@, Linux 6.17).
//
// It uses /proc/sys/kernel/core_modes if that exists, and otherwise the release of the kernel. To
// write a pattern and read it back would not help: older kernels accept @@/path as a relative file
// name, and 6.16.8 and 6.17 accept patterns that they cannot use.
func (s *Settings) supportsSockets() (bool, error) {
	modes, err := os.ReadFile(filepath.Join(s.ProcSys, "kernel/core_modes"))
	if err == nil {
		return slices.Contains(strings.Fields(string(modes)), "socket"), nil
	}
	if !errors.Is(err, fs.ErrNotExist) {
		return false, fmt.Errorf("read supported core dump modes of the kernel: %w", err)
	}
	release, err := s.read("kernel/osrelease")
	if err != nil {
		return false, err
	}
	return atLeast(release, 6, 17), nil
}

// atLeast compares a kernel release, such as 6.12.107-1-amd64, with a version.
func atLeast(release string, major, minor int) bool {
	var a, b int
	if n, _ := fmt.Sscanf(release, "%d.%d", &a, &b); n != 2 {
		return false
	}
	return a > major || a == major && b >= minor
}
