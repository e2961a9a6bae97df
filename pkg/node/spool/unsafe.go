// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// unsafePrefix returns the beginning of the paths to which Open renames a spool. The number of its
// inode follows.
func unsafePrefix(path string) string { return filepath.Clean(path) + ".unsafe-" }

// IsUnsafe reports whether Open can have renamed the spool at path to other.
func IsUnsafe(path, other string) bool {
	inode, found := strings.CutPrefix(other, unsafePrefix(path))
	_, err := strconv.ParseUint(inode, 10, 64)
	return found && err == nil
}

// Unsafe returns the directories to which Open has renamed the spool at path.
func Unsafe(path string) (paths []string, _ error) {
	entries, err := os.ReadDir(filepath.Dir(path))
	for _, e := range entries {
		if other := filepath.Join(filepath.Dir(path), e.Name()); e.IsDir() && IsUnsafe(path, other) {
			paths = append(paths, other)
		}
	}
	return paths, err
}

// ErrWriting is wrapped if a capture still writes to an unsafe spool.
var ErrWriting = errors.New("a dump is still being captured")

// RecoverUnsafe moves each dump of a spool from Unsafe to a new entry, and removes all else. Anyone
// can have forged these dumps, so they are Meta.Untrusted. It follows no links, and returns the
// number of moved dumps. After an error or a kill, the next call continues.
func (s *Spool) RecoverUnsafe(path string) (dumps int, err error) {
	old, err := OpenDir(unix.AT_FDCWD, path)
	if err != nil {
		return 0, fmt.Errorf("open %s: %w", path, err)
	}
	defer old.Close()
	for _, state := range []string{incomingDir, readyDir, quarantineDir} { // entries move in this order
		err = errors.Join(err, inDir(old, state, func(dir *os.File) error {
			names, err := dir.Readdirnames(-1)
			for _, name := range names {
				err = errors.Join(err, inDir(dir, name, func(entry *os.File) error {
					moved, err := s.adopt(entry)
					if moved {
						dumps++
					}
					return err
				}))
			}
			return err
		}))
	}
	if err == nil {
		err = os.RemoveAll(path)
	}
	if err != nil {
		return dumps, fmt.Errorf("recover the dumps in %s: %w", path, err)
	}
	return dumps, nil
}

// inDir calls f with a directory in parent. It does nothing if that is missing, a link or a file.
func inDir(parent *os.File, name string, f func(*os.File) error) error {
	dir, err := OpenDir(int(parent.Fd()), name)
	if errors.Is(err, ErrUnsafe) || err == unix.ENOENT {
		return nil
	} else if err != nil {
		return err
	}
	defer dir.Close()
	return f(dir)
}

// adopt moves the core in the directory of an untrusted entry to a new entry.
func (s *Spool) adopt(dir *os.File) (moved bool, _ error) {
	if err := flock(dir, unix.LOCK_EX|unix.LOCK_NB); err == unix.EWOULDBLOCK {
		return false, ErrWriting
	} else if err != nil {
		return false, err
	}
	root, err := os.OpenRoot(descriptorPath(dir))
	if err != nil {
		return false, err
	}
	defer root.Close()
	m, o, err := (&Entry{name: dir.Name(), root: root, dir: dir}).describeUntrusted()
	if m == nil {
		return false, err
	}
	w, err := s.Create(NewName(m))
	if err != nil {
		return false, err
	}
	// The core comes last. From then on, Recover can finish the entry.
	err = errors.Join(w.writeFile(MetaFile, encode(m), true), w.writeFile(OutcomeFile, encode(&o), true))
	if err == nil {
		err = unix.Renameat(int(dir.Fd()), CoreFile, int(w.dir.Fd()), CoreFile)
	}
	if err != nil || !w.Has(CoreFile) { // its owner can have replaced it by a link
		return false, errors.Join(err, w.Discard())
	}
	return true, w.Finish(o)
}

// describeUntrusted returns the records for the dump of an untrusted entry, or nil if it has none.
func (e *Entry) describeUntrusted() (*Meta, Outcome, error) {
	size, err := e.coreSize()
	if err != nil || size == 0 || !e.Has(CoreFile) {
		return nil, Outcome{}, err
	}
	now := time.Now().UnixNano()
	m, err := e.Meta()
	if err != nil {
		m = &Meta{CrashTime: now, StartTime: rand.Uint64(), UID: -1, GID: -1} // for an ID of its own
	}
	o := e.abandonedOutcome(size, m.BootID == BootID())
	switch stated, err := e.Outcome(); {
	case err != nil && m.Collected != nil: // the file is still in its volume
		return nil, o, nil
	case err != nil:
	case stated.Suppressed != "" || stated.Stored: // this core was about to be removed
		return nil, o, nil
	default:
		o.Truncated, o.Error = stated.Truncated, ""
	}
	if m.Mode != ModeSocket && (m.Mode != "file" || m.Collected == nil) { // it becomes a label of metrics
		m.Mode = ModePipe
	}
	m.Untrusted, m.Dumpable, m.CrashTime = true, 2, min(m.CrashTime, now)
	return m, o, nil
}
