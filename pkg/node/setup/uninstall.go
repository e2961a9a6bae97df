// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture"
	"example.io/coredump/pkg/node/linux/osthread"
)

// Uninstall restores the original settings of the host and removes the files of corepipe. It
// removes the directory unless it contains other files. It can be repeated, also after it was
// killed. It does nothing if nothing is installed.
func (s *Settings) Uninstall() (Report, error) {
	report, err := s.restore()
	if err != nil {
		return report, err
	}
	if _, err := os.Stat(s.Dir); errors.Is(err, fs.ErrNotExist) {
		return report, nil
	}
	err = s.withLock(func() error {
		active, err := s.read(CorePattern)
		if err != nil {
			return err
		}
		if ownerOf(active, s.HostDir, s.Socket) == thisInstallation {
			return fmt.Errorf("core_pattern is %q again: stop nodehandler before you uninstall it", active)
		}
		programs, _, err := s.list()
		if err != nil {
			return err
		}
		for _, name := range append(programs, capture.ConfigFile, capture.LogTimeFile, capture.TestFile) {
			if err := s.remove(name); err != nil {
				return err
			}
		}
		return s.removeTemporary()
	})
	if err != nil {
		return report, err
	}
	return report, s.removeDir()
}

// removeDir removes the directory if it is empty.
func (s *Settings) removeDir() error {
	err := unix.Rmdir(s.Dir)
	if errors.Is(err, unix.EBUSY) || errors.Is(err, unix.EROFS) {
		// In this container, the directory is a mount point (EROFS: in a read-only root file
		// system). On the host, it is an ordinary directory. Without access to the mount namespace
		// of the host, the empty directory remains.
		_ = osthread.InMountNamespace(s.Namespaces, func() error { return unix.Rmdir(s.HostDir) })
		return nil
	}
	if errors.Is(err, unix.ENOTEMPTY) || errors.Is(err, unix.EEXIST) || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return fmt.Errorf("remove host directory %s (--host-dir): %w", s.Dir, err)
	}
	return nil
}
