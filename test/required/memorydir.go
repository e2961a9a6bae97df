// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package required

import (
	"os"
	"testing"
)

// MemoryDir returns a new directory, in memory if possible. Programs that sync each file to the
// disk would wait for it most of the time.
//
// In Docker, all tests share 64 MiB of such memory. Use t.TempDir for more than a few MiB.
func MemoryDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("/dev/shm", "coredump")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
