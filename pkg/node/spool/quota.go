// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"fmt"
	"math"

	"golang.org/x/sys/unix"
)

// Quota limits how much of its file system a spool uses. Zero means no limit. It is part of the
// configuration of corepipe.
type Quota struct {
	// MaxBytes and MaxEntries limit the size and the number of all entries.
	MaxBytes   int64 `json:"spoolBytes"`
	MaxEntries int   `json:"spoolEntries"`
	// MinFreeBytes and MinFreeInodes are the free space that remains on the file system.
	MinFreeBytes  int64 `json:"minFreeBytes"`
	MinFreeInodes int64 `json:"minFreeInodes"`
	// MinFreePercent replaces MinFreeBytes by a share of the file system, if it is positive. That
	// stays right if another file system is mounted after the configuration was written.
	MinFreePercent int `json:"minFreePercent,omitzero"`
}

// FreeSpace is the space that a quota leaves.
type FreeSpace struct {
	// Bytes is the maximum number of bytes that can be written.
	Bytes int64
	// Entry is false if no entry can be created, not even one for a suppressed dump.
	Entry bool
}

// FreeSpace returns the current free space. It can shrink at any time, because other programs write
// too. Check it again during long writes.
func (s *Spool) FreeSpace(q Quota) (FreeSpace, error) {
	free, _, err := s.freeSpace(q, "")
	return free, err
}

// FreeSpaceFor returns the free space for the entry with the given name; see NewName. If the spool
// already contains a core of the same pod, that pod can use at most half of the spool. Without
// uploads, a pod that crashes in a loop would otherwise take the space of all others.
func (s *Spool) FreeSpaceFor(q Quota, name string) (FreeSpace, error) {
	free, u, err := s.freeSpace(q, name)
	if err != nil {
		return FreeSpace{}, err
	}
	return free.forPod(q, u), nil
}

// forPod applies the limit for a single pod.
func (f FreeSpace) forPod(q Quota, u usage) FreeSpace {
	if u.others.Bytes > int64(u.others.Entries)*flatBytes { // at least one of them has a core
		f.Bytes = max(0, min(f.Bytes, (u.all.Bytes+f.Bytes)/2-u.others.Bytes-u.entry.Bytes))
	}
	if q.MaxEntries > 0 && u.others.Entries >= (q.MaxEntries+1)/2 {
		return FreeSpace{}
	}
	return f
}

func (s *Spool) freeSpace(q Quota, entry string) (f FreeSpace, u usage, err error) {
	// Ignore directories that cannot be listed, so that dumps are still captured. The free space of
	// the file system is checked separately.
	u, _ = s.usage(entry)
	var st unix.Statfs_t
	if err := unix.Fstatfs(int(s.dir.Fd()), &st); err != nil {
		return FreeSpace{}, u, fmt.Errorf("check free disk space for dumps: %w", err)
	}
	if q.MinFreePercent > 0 {
		q.MinFreeBytes = PercentOf(&st, q.MinFreePercent)
	}
	freeBytes := int64(min(st.Bavail*uint64(st.Bsize), math.MaxInt64))
	return q.freeSpace(u.all, freeBytes, int64(st.Ffree), st.Files > 0), u, nil
}

// PercentOf returns a percentage of the size of a file system, in bytes.
func PercentOf(st *unix.Statfs_t, percent int) int64 {
	return int64(st.Blocks) * int64(st.Bsize) / 100 * int64(percent)
}

// freeSpace calculates the free space. countsInodes is false for file systems without a fixed
// number of inodes (btrfs, vfat), which report 0.
func (q Quota) freeSpace(u Usage, freeBytes, freeInodes int64, countsInodes bool) FreeSpace {
	bytes := freeBytes - q.MinFreeBytes
	if q.MaxBytes > 0 {
		bytes = min(bytes, q.MaxBytes-u.Bytes)
	}
	switch {
	case countsInodes && freeInodes < q.MinFreeInodes,
		q.MaxEntries > 0 && u.Entries >= q.MaxEntries,
		freeBytes < 1<<20: // records would be incomplete
		return FreeSpace{}
	}
	return FreeSpace{Bytes: max(0, bytes), Entry: true}
}
