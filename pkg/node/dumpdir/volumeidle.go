// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"time"

	"golang.org/x/sys/unix"
)

const (
	// listInterval is the time after which a scan reads all names of an idle directory again. Only
	// a dump that was an unchanging, unrelated file before waits for that.
	listInterval = 5 * time.Second
	// timeResolution exceeds the time within which two changes can get the same timestamp. That is
	// a second on ext4 with small inodes.
	timeResolution = 2 * time.Second
)

// listing describes a directory just before its names were read.
type listing struct {
	// dir is zero if the state is unknown, or too new to show each further change.
	dir   state
	time  time.Time
	names int
}

func newListing(root *Root) listing {
	l := listing{time: time.Now()}
	var stat unix.Stat_t
	if unix.Fstat(int(root.dir.Fd()), &stat) == nil && l.time.Sub(stateOf(&stat).changed()) > timeResolution {
		l.dir = stateOf(&stat)
	}
	return l
}

// isIdle reports whether a scan has nothing to do: the directory has the same names, and no file is
// open, has changed or is due. It skips unrelated files, because a stat of each would be most of
// the work of an idle node. Empty and growing ones can become dumps: gcore writes the header last.
func (v *Volume) isIdle(root *Root, current listing) bool {
	sameNames := current.dir != state{} && current.dir == v.listed.dir
	if !sameNames || len(v.held) > 0 || current.time.Sub(v.listed.time) >= listInterval {
		return false
	}
	for name, c := range v.closed {
		growing := v.listed.time.Sub(c.state.changed()) <= timeResolution
		if c.unselected && c.state.size > 0 && !growing {
			continue
		}
		var stat unix.Stat_t
		err := unix.Fstatat(int(root.dir.Fd()), name, &stat, unix.AT_SYMLINK_NOFOLLOW)
		if err != nil || stateOf(&stat) != c.state || c.isDue(current.time) {
			return false
		}
	}
	return true
}
