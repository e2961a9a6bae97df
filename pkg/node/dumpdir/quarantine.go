// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/google/uuid"
	"golang.org/x/sys/unix"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/node/upload"
)

const (
	// QuarantineDir is the subdirectory for files that cannot be uploaded. It is also locked, see
	// Root.Lock.
	QuarantineDir = ".aside"
	// SpoolDir is the subdirectory for dumps from the kernel, see package spool.
	SpoolDir = ".spool"
)

// reserved reports whether name is one of these subdirectories or a replaced spool, which a Source
// ignores. They are not valid names of namespaces.
func reserved(name string) bool {
	return name == QuarantineDir || name == SpoolDir || spool.IsUnsafe(SpoolDir, name)
}

// openQuarantine opens the quarantine, and creates it if necessary. Any user can own it, because
// nothing is read from it. It is never replaced, because Root.Lock locks it against a second node
// handler.
func (r *Root) openQuarantine() (*os.File, error) {
	name := r.path + "/" + QuarantineDir
	if err := unix.Mkdirat(int(r.dir.Fd()), QuarantineDir, 0o700); err != nil && err != unix.EEXIST {
		return nil, fmt.Errorf("create %q: %w", name, err)
	}
	dir, err := spool.OpenDir(int(r.dir.Fd()), QuarantineDir)
	if err != nil {
		return nil, fmt.Errorf("open %q: %w", name, err)
	}
	_ = dir.Chmod(0o700) // without CAP_FOWNER, as in mode none, this fails for another owner
	return dir, nil
}

// quarantineNote describes a file in quarantine.
type quarantineNote struct {
	// Path is the previous path. It is quoted if it contains unprintable characters.
	Path    string                  `json:"path"`
	Reason  upload.QuarantineReason `json:"reason"`
	Problem string                  `json:"why"`
	Size    int64                   `json:"size"`
	Time    time.Time               `json:"time"`
}

// quarantine moves the file to .aside/<uuid> and describes it in .aside/<uuid>.json, or in the log
// if that fails, as on a full disk. It returns upload.ErrChanged if the file has changed or was
// replaced.
func (f *File) quarantine(reason upload.QuarantineReason, problem string) error {
	if err := f.checkName(); err != nil {
		return err
	}
	quarantine := int(f.root.quarantine.Fd())
	id := uuid.NewString()
	if err := unix.Renameat2(f.parent, f.base, quarantine, id, unix.RENAME_NOREPLACE); err != nil {
		return fmt.Errorf("quarantine %s: %w", f, err)
	}
	quarantinedTotal.WithLabelValues(string(reason)).Inc()
	note, err := json.MarshalIndent(quarantineNote{printable(f.path), reason, problem, f.stat.Size, time.Now().UTC()}, "", "  ")
	if err == nil {
		err = writeFile(quarantine, id+".json", append(note, '\n'))
	}
	if err != nil {
		_ = unix.Unlinkat(quarantine, id+".json", 0) // an incomplete note would not be JSON
		klog.Background().Error(err, "Failed to write the description of a quarantined file",
			"path", printable(f.path), "reason", reason, "name", id)
	}
	return nil
}

// writeFile creates a file in the directory dir.
func writeFile(dir int, name string, data []byte) error {
	fd, err := unix.Openat(dir, name, unix.O_WRONLY|unix.O_CREAT|unix.O_EXCL|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0o600)
	if err != nil {
		return err
	}
	file := os.NewFile(uintptr(fd), name)
	_, err = file.Write(data)
	return errors.Join(err, file.Close())
}
