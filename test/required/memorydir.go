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
	// minFreeBytes is enough space for all tests at the same time. Docker provides only 64 MiB.
	minFreeBytes = 1 << 30
)

// MemoryDir returns a new directory with the mode 0700, in memory if there is enough. Programs that
// sync each file to the disk would wait for it most of the time.
func MemoryDir(t testing.TB) string {
	t.Helper()
	var fs syscall.Statfs_t
	if syscall.Statfs(sharedMemory, &fs) != nil || fs.Bavail*uint64(fs.Bsize) < minFreeBytes {
		return privateDir(t)
	}
	return SmallMemoryDir(t)
}

// SmallMemoryDir is like MemoryDir, but uses memory even in a container. It is for a test that
// depends on a tmpfs, and that writes only a few MiB.
func SmallMemoryDir(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp(sharedMemory, "coredump")
	if err != nil {
		return privateDir(t)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func privateDir(t testing.TB) string {
	t.Helper()
	dir := t.TempDir()
	NoError(t, os.Chmod(dir, 0o700))
	return dir
}
