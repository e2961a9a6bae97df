// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// closedFile is a file that is not selected, was refused, or waits for a place; see maxHeld.
type closedFile struct {
	state state
	// unselected is true if the file is not a dump under the current Selection. Both unselected and
	// selected are false until the file has been examined.
	unselected bool
	// selected is true if the file is known to be a dump, and isFile if that is of KindFile.
	selected, isFile bool
	// wasHeld is true if the file has had a place in this state.
	wasHeld bool
	// retry is the time from which the file is opened if it can get a place. Zero means never.
	retry time.Time
}

func (c closedFile) isDue(now time.Time) bool { return !c.retry.IsZero() && !now.Before(c.retry) }

// Scan opens the new dumps, newest first, and returns the number of names that it has read. It
// opens an unchanged file again only for a retry, a place, or another Selection. A missing Dir
// counts as empty, because the pod can create it later.
//
// The error wraps fs.ErrNotExist if Path is missing, and fs.ErrPermission if the directory or one
// of its files cannot be opened. After an error, the open dumps remain usable.
func (v *Volume) Scan(s Selection) (names int, denied error) {
	v.allPlacesUsed = false
	v.partial = true
	root, err := v.open()
	if errors.Is(err, errNoDir) {
		return 0, nil
	} else if err != nil {
		return 0, err
	}
	defer root.dir.Close()
	current := newListing(root)
	if s.equal(v.selection) && v.isIdle(root, current) {
		return v.listed.names, nil
	}
	list, err := root.dir.Readdirnames(MaxVolumeFiles)
	if err != nil && err != io.EOF {
		return 0, err
	}
	if !s.equal(v.selection) {
		maps.DeleteFunc(v.closed, func(_ string, c closedFile) bool { return c.unselected })
	}
	v.selection = s
	due, denied := v.update(root, list)
	slices.SortFunc(due, func(a, b string) int { return v.closed[b].state.changed().Compare(v.closed[a].state.changed()) })
	if len(due) > 0 {
		v.observeWriters()
	}
	for _, name := range due {
		if c := v.closed[name]; c.selected && len(v.held) == maxHeld && v.displacedBy(c, false) == nil {
			continue // even without a writer, it would get no place
		}
		switch f, err := root.open(name); { // after an error, the next scan tries again
		case errors.Is(err, fs.ErrPermission):
			denied = err
		case err == nil && !v.hold(f):
			f.Close()
		}
	}
	v.allPlacesUsed = len(v.held) == maxHeld && !slices.ContainsFunc(v.held, isDisplaceable)
	v.partial = len(list) == MaxVolumeFiles
	if denied == nil {
		v.listed = current
		v.listed.names = len(list)
	}
	return len(list), denied
}

// update notes the states of the regular files in a list, without opening them. It returns the
// closed ones that have changed or have reached their retry.
func (v *Volume) update(root *Root, list []string) (due []string, denied error) {
	previous := v.closed
	v.closed = make(map[string]closedFile, len(list))
	v.names = make(map[string]string, len(list))
	dir := int(root.dir.Fd())
	now := time.Now()
	for _, name := range list {
		var stat unix.Stat_t
		err := unix.Fstatat(dir, name, &stat, unix.AT_SYMLINK_NOFOLLOW)
		if errors.Is(err, fs.ErrPermission) {
			denied = &fs.PathError{Op: "stat", Path: name, Err: err}
		}
		if err != nil || ignoreReason(&stat) != "" {
			continue
		}
		current := stateOf(&stat)
		v.names[current.version()] = name
		if v.follow(current, name) {
			continue
		}
		c := previous[name]
		if c.state != current {
			c = closedFile{state: current, retry: now}
		}
		v.closed[name] = c
		if c.isDue(now) {
			due = append(due, name)
		}
	}
	return due, denied
}

// follow reports whether a file is one of the open dumps, and updates the name of that dump.
func (v *Volume) follow(s state, name string) bool {
	i := slices.IndexFunc(v.held, func(d *VolumeFile) bool { return d.file.stat.Ino == s.ino })
	if i >= 0 {
		v.held[i].file.base = name
	}
	return i >= 0
}

// hold adds a file to the open dumps if it is selected and gets a place, and reports whether it has
// done so.
func (v *Volume) hold(f *File) bool {
	if v.follow(stateOf(&f.stat), f.base) { // it was renamed during the scan
		return false
	}
	f.held = true
	d := &VolumeFile{file: f}
	if !d.classify(v.selection) {
		v.closed[f.base] = closedFile{state: stateOf(&f.stat), unselected: true}
		return false
	}
	d.observeWriter()
	if len(v.held) == maxHeld {
		c := v.closed[f.base]
		c.selected = true
		c.isFile = isFile(d)
		other := v.displacedBy(c, isUnfinishedFile(d))
		if other == nil {
			v.closed[f.base] = c
			return false
		}
		v.Leave(other, time.Now())
	}
	delete(v.closed, f.base)
	v.held = append(v.held, d)
	return true
}

// displacedBy returns the open dump that must be closed for a selected file, or nil. That dump then
// waits for a free place. unfinished is isUnfinishedFile for c. displacedBy makes no system call,
// and never returns a dump that is being copied.
//
//   - A file that is open for writing, such as a log, is closed for all but other such files.
//   - Other files are closed for cores and heap dumps.
//   - The incomplete core or heap dump that has been unchanged longest is closed for a new one.
func (v *Volume) displacedBy(c closedFile, unfinished bool) *VolumeFile {
	if i := slices.IndexFunc(v.held, isUnfinishedFile); i >= 0 && !unfinished {
		return v.held[i]
	}
	if c.isFile {
		return nil
	}
	if i := slices.IndexFunc(v.held, isDisplaceable); i >= 0 {
		return v.held[i]
	}
	incomplete := slices.DeleteFunc(slices.Clone(v.held), func(d *VolumeFile) bool {
		return d.scan != nil || d.seen.complete || d.seen.since.IsZero() // not yet observed
	})
	if c.wasHeld || len(incomplete) == 0 {
		return nil
	}
	return slices.MinFunc(incomplete, byTime)
}
