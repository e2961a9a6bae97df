// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"context"
	"math"
	"time"

	"golang.org/x/sys/unix"
	"k8s.io/apimachinery/pkg/util/wait"
)

const (
	// spaceInterval is the interval in which WatchSpace checks the file system.
	spaceInterval = 10 * time.Second
	// minSpace is the space below which a file system counts as full, in bytes.
	minSpace = 1 << 20
)

// WatchSpace calls full at each check while pods cannot write cores to the file system of dir,
// until ctx ends. It writes nothing, so it also works if the disk was full before the start.
func WatchSpace(ctx context.Context, dir string, full func(ctx context.Context, problem string)) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		var st unix.Statfs_t
		if unix.Statfs(dir, &st) != nil {
			return // the scans report that
		}
		if lack := lackOfSpace(&st); lack != "" {
			full(ctx, "the file system of "+dir+" has "+lack)
		}
	}, spaceInterval)
}

// freeSpace returns the bytes that users without root can write. known is false after an error, and
// for a file system without a limit.
func (r *Root) freeSpace() (bytes int64, known bool) {
	var st unix.Statfs_t
	if unix.Fstatfs(int(r.dir.Fd()), &st) != nil || st.Blocks == 0 {
		return 0, false
	}
	return int64(min(st.Bavail*uint64(st.Bsize), math.MaxInt64)), true
}

// lackOfSpace says what a file system lacks for users without root, or returns "". File systems
// without a limit report a total of 0; see statfs(2).
func lackOfSpace(st *unix.Statfs_t) string {
	switch {
	case st.Blocks > 0 && st.Bavail*uint64(st.Bsize) < minSpace:
		return "less than 1 MiB free for users without root"
	case st.Files > 0 && st.Ffree == 0:
		return "no free inode"
	}
	return ""
}
