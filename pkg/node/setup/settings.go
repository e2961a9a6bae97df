// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package setup configures the kernel of the host to deliver core dumps to corepipe or to the
// coredump socket (sysctl kernel.core_pattern). It also installs corepipe on the host.
//
// A Capturer does that while the node handler runs, and passes the crashes to package pipeline. It
// uses Settings, which makes the changes on the host.
//
// Uninstall restores the original settings. They are saved in a directory on the host before the
// first change, together with the values that this package sets. The host therefore gets its own
// values back even if the program is killed at any time, upgraded, or installed twice.
package setup

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// Settings manages the kernel settings of the host and the files of corepipe. A lock in Dir
// excludes concurrent changes, also by other processes.
type Settings struct {
	// Dir is the directory for the files that must be on the host. Its parent must exist. The
	// directory must not contain other files.
	Dir string
	// HostDir is the path of Dir on the host, for core_pattern. It differs if the root directory of
	// the host is mounted elsewhere, as for uninstall --host-root.
	HostDir string
	// Socket is the path of the coredump socket on the host, or "" if it is never used.
	Socket string
	// ProcSys is a writable /proc/sys of the host. In a container, /proc/sys is usually read-only;
	// ProcSys is then a hostPath mount of it. User 0 can write there without capabilities.
	ProcSys string
	// Namespaces is the directory with the namespaces of the host; see osthread.HostNamespaces. The
	// kernel accepts the pattern of a socket only from the initial mount namespace.
	Namespaces string
}

// Report describes a change of the settings.
type Report struct {
	Original Original
	// Written contains the new values of the settings that were changed.
	Written Values
	// Replaced is true if apply has replaced a core_pattern of the host.
	Replaced bool
	// Drift contains the settings that another program had changed since the last apply.
	Drift []Drift
}

// original returns the settings of the host before the installation. It changes nothing.
func (s *Settings) original() (Original, error) {
	st, err := s.state()
	if err != nil {
		return Original{}, err
	}
	o, _ := st.original()
	return o, nil
}

// apply sets the kernel settings to want. Before that, it saves the original settings of the host.
// It can be called repeatedly; Drift in the report contains the settings that another program had
// changed.
//
// If force is false and the host forbids dumps, has another installation or has a core handler that
// only the kernel can reach, apply returns an error that wraps ErrForbidden, ErrOtherInstallation
// or ErrSocket. If a host forbids dumps while the settings of this installation are active, apply
// restores the original settings; otherwise it changes nothing. If the kernel rejects a value,
// apply returns an error and leaves core_pattern unchanged.
func (s *Settings) apply(want Values, force bool) (Report, error) {
	var report Report
	if _, err := checkPattern(want[CorePattern]); err != nil {
		return report, err
	}
	if err := createDir(s.Dir); err != nil {
		return report, err
	}
	err := s.withLock(func() error {
		st, err := s.state()
		if err != nil {
			return err
		}
		if st.ownerOf(want[CorePattern]) != thisInstallation {
			return fmt.Errorf("refusing to set core_pattern %q: uninstall would not recognize it as a pattern of this installation",
				want[CorePattern])
		}
		p, err := st.planApply(want, force)
		if errors.Is(err, ErrForbidden) && st.ownerOf(st.current[CorePattern]) == thisInstallation { // set with force
			_, restoreErr := s.writeOriginal()
			return errors.Join(err, restoreErr)
		}
		if err != nil {
			return err
		}
		report.Original = p.original
		report.Drift = p.drift
		report.Replaced = st.ownerOf(st.current[CorePattern]) != thisInstallation
		if p.save {
			if err := s.save(p.original); err != nil {
				return err
			}
		}
		report.Written, err = s.write(p.changes, st.current)
		return err
	})
	return report, err
}

// restore restores the original settings, except those that another program has changed, and
// deletes the saved copy. It does nothing if this installation has set none.
func (s *Settings) restore() (Report, error) {
	var report Report
	if _, err := os.Stat(s.Dir); errors.Is(err, fs.ErrNotExist) {
		return s.writeOriginal() // core_pattern can still be that of this installation
	}
	err := s.withLock(func() (err error) {
		report, err = s.writeOriginal()
		return err
	})
	return report, err
}

// writeOriginal is restore without the lock.
func (s *Settings) writeOriginal() (Report, error) {
	st, err := s.state()
	if err != nil {
		return Report{}, err
	}
	p := st.planRestore()
	report := Report{Original: p.original}
	if p.save {
		if err := s.save(p.original); err != nil {
			return report, err
		}
	}
	report.Written, err = s.write(p.changes, nil)
	if errors.Is(err, errSetSocket) {
		// The pattern is the last value to be written. Only a container with more privileges can
		// set a socket.
		if pattern := report.Original.handler(); pattern != "" {
			err = s.set(CorePattern, pattern)
			report.Written[CorePattern] = pattern
		}
	}
	if err != nil {
		return report, err
	}
	return report, s.remove(OriginalFile)
}

// state reads the current and the saved settings.
func (s *Settings) state() (*state, error) {
	st := &state{current: Values{}, dir: filepath.Clean(s.HostDir), socket: s.Socket}
	for _, k := range Sysctls {
		value, err := s.read(k)
		if errors.Is(err, fs.ErrNotExist) && k != CorePattern {
			continue
		}
		if err != nil {
			return nil, err
		}
		st.current[k] = value
	}
	var err error
	if st.bootID, err = s.read("kernel/random/boot_id"); err != nil {
		return nil, err
	}
	st.saved, err = s.load()
	return st, err
}
