// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package spool

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// Writer writes an entry. It holds the lock of the entry until Finish, Discard or Close, or until
// the process ends. Recover finishes entries that were neither finished nor discarded.
type Writer struct {
	*Entry
	spool  *Spool
	behind *WriteBehind // nil if there is none
}

// newPrefix hides the directory of a new entry from Recover until it is locked.
const newPrefix = ".new-"

// Create creates an entry in incoming and locks it. The name should be from NewName. Create returns
// fs.ErrExist if the name is in use.
func (s *Spool) Create(name string) (*Writer, error) {
	if err := checkName(name); err != nil {
		return nil, err
	}
	defer s.protectTemporary()()
	hidden := newPrefix + name
	err := s.root.Mkdir(incomingDir+"/"+hidden, 0o700)
	var e *Entry
	if err == nil {
		e, err = s.open(incomingDir, hidden)
	}
	if err != nil {
		return nil, fmt.Errorf("create directory of dump %s: %w", name, err)
	}
	e.name = name
	if err = flock(e.dir, unix.LOCK_EX|unix.LOCK_NB); err == nil {
		err = rename(int(s.dir.Fd()), incomingDir+"/"+hidden, incomingDir+"/"+name)
	}
	if err != nil {
		_ = s.root.Remove(incomingDir + "/" + hidden)
		e.Close()
		return nil, fmt.Errorf("create directory of dump %s: %w", name, err)
	}
	return &Writer{Entry: e, spool: s}, nil
}

// Spool returns the spool from which the writer was created. Closing the writer does not close it.
func (w *Writer) Spool() *Spool { return w.spool }

// WriteMeta writes the description of the crash. Call it before the core is written: Recover
// quarantines entries with a core but without this description.
func (w *Writer) WriteMeta(m *Meta) error { return w.WriteFile(MetaFile, encode(m)) }

// Finish syncs the entry, writes its outcome, moves it to ready, and closes the writer. After an
// error, the entry can still be finished by Recover.
func (w *Writer) Finish(o Outcome) error {
	if cause := w.behind.wait(); cause != nil {
		return errors.Join(w.spool.finishAfterSyncError(w.Entry, o, cause), w.Close())
	}
	err := w.spool.finish(w.Entry, o)
	return errors.Join(err, w.Close())
}

// Discard removes the entry and closes the writer.
func (w *Writer) Discard() error {
	err := w.spool.removeFrom(incomingDir, w.name)
	return errors.Join(err, w.Close())
}

// finish moves a locked entry from incoming to ready. It writes the outcome last, because the
// outcome means that all other files are on the disk.
func (s *Spool) finish(e *Entry, o Outcome) error {
	if err := e.syncAll(); err != nil {
		return s.finishAfterSyncError(e, o, err)
	}
	if err := e.writeFile(OutcomeFile, encode(&o), true); err != nil {
		return err
	}
	return s.publish(e)
}

// finishAfterSyncError is like finish, after a sync of the entry has failed. The kernel reports
// lost data only once, so the next fsync may succeed; see fsync(2). The outcome is therefore
// written before the next sync.
func (s *Spool) finishAfterSyncError(e *Entry, o Outcome, cause error) error {
	if o.Suppressed == "" {
		o.Truncated = ReasonWriteError
	}
	o.Error = fmt.Sprintf("write the dump to the disk: %v", cause)
	if err := e.writeFile(OutcomeFile, encode(&o), false); err != nil {
		return errors.Join(cause, err)
	}
	_ = e.syncAll() // the outcome already contains the failure
	return s.publish(e)
}

// publish moves an entry with an outcome from incoming to ready.
func (s *Spool) publish(e *Entry) error {
	err := fsync(e.dir)
	if err == nil {
		err = s.move(incomingDir, readyDir, e.name)
	}
	if err == nil {
		err = s.sync(readyDir, incomingDir)
	}
	if err != nil {
		return fmt.Errorf("mark dump %s as ready for upload: %w", e.name, err)
	}
	return nil
}

// move moves an entry to another directory.
func (s *Spool) move(from, to, name string) error {
	return rename(int(s.dir.Fd()), from+"/"+name, to+"/"+name)
}

// rename renames a directory below fd. It does not replace an existing one.
func rename(fd int, from, to string) error {
	err := unix.Renameat2(fd, from, fd, to, unix.RENAME_NOREPLACE)
	if err == unix.EINVAL { // the file system lacks RENAME_NOREPLACE; rename(2) only replaces empty directories
		err = unix.Renameat(fd, from, fd, to)
	}
	if err != nil {
		return &os.LinkError{Op: "rename", Old: from, New: to, Err: err}
	}
	return nil
}

// sync syncs directories of the spool after a rename.
func (s *Spool) sync(dirs ...string) error {
	var errs []error
	for _, name := range dirs {
		errs = append(errs, syncFile(s.root, name))
	}
	return errors.Join(errs...)
}

// syncAll syncs the files and directories of the entry.
func (e *Entry) syncAll() error {
	files, dirs, err := e.walk(".")
	if err != nil {
		return err
	}
	for _, name := range append(files, dirs...) {
		if err := syncFile(e.root, name); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}

func syncFile(root *os.Root, name string) error {
	f, err := root.Open(name)
	if err != nil {
		return err
	}
	return errors.Join(fsync(f), f.Close())
}

// fsync syncs a file. Tests replace it.
var fsync = (*os.File).Sync
