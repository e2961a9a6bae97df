// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package required

import (
	"os"
	"syscall"
	"testing"
)

const (
	sharedMemory = "/dev/shm"
	// memoryForAll is enough space for all tests at the same time. Docker provides only 64 MiB.
	memoryForAll = 1 << 30
)

// MemoryDir returns a new directory, in memory if there is enough. Programs that sync each file to
// the disk would wait for it most of the time.
func MemoryDir(t testing.TB) string {
	t.Helper()
	var fs syscall.Statfs_t
	if syscall.Statfs(sharedMemory, &fs) != nil || fs.Bavail*uint64(fs.Bsize) < memoryForAll {
		return t.TempDir()
	}
	return SmallMemoryDir(t)
}

// SmallMemoryDir is like MemoryDir, but uses memory even in a container. It is for a test that a
// slow disk would break, and that writes only a few MiB.
func SmallMemoryDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp(sharedMemory, "coredump")
	if err != nil {
		return t.TempDir()
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
