// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cluster

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"
)

// cleanUp restores the state that was saved in dir. Without a saved state it does nothing.
func cleanUp(dir string) error {
	data, err := os.ReadFile(stateFile(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var s state
	if err == nil {
		err = errors.Join(checkOwner(dir), json.Unmarshal(data, &s))
	}
	if err != nil {
		return fmt.Errorf("state of the last run: %w", err)
	}
	// A restart has undone the settings, processes and mounts. The directories of the node may
	// belong to another program by now.
	if s.BootID != bootID() {
		return removeRun(dir, os.RemoveAll)
	}
	if err := errors.Join(restoreSysctls(s), killAll(), unmountBelow(slices.Concat(s.Absent, s.Empty, []string{dir})...)); err != nil {
		return err // the saved state remains for the next run, and no files are removed through a mount
	}
	errs := []error{setPropagation(s.PrivateMount, unix.MS_PRIVATE)}
	if !s.DiscardLogs {
		errs = append(errs, saveLogs(dir))
	}
	for _, d := range s.Absent {
		errs = append(errs, os.RemoveAll(d))
	}
	for _, d := range s.Shared {
		removeEmpty(d)
	}
	for _, d := range s.Empty {
		entries, _ := os.ReadDir(d)
		for _, e := range entries {
			errs = append(errs, os.RemoveAll(filepath.Join(d, e.Name())))
		}
	}
	errs = append(errs, restoreSysctls(s)) // again, because the node handler may have restored its own settings before it ended
	if err := errors.Join(errs...); err != nil {
		return err
	}
	return removeRun(dir, os.RemoveAll)
}

// removeEmpty removes the directories of a tree that contain no file.
func removeEmpty(dir string) {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if entry.IsDir() {
			removeEmpty(filepath.Join(dir, entry.Name()))
		}
	}
	_ = unix.Rmdir(dir)
}

// removeRun removes dir, and its state file last. Otherwise a kill would leave a part of the bucket
// or of etcd without the state file, and the next run would start with them.
func removeRun(dir string, remove func(path string) error) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	for _, entry := range entries {
		if path := filepath.Join(dir, entry.Name()); path != stateFile(dir) {
			if err := remove(path); err != nil {
				return err
			}
		}
	}
	return remove(dir)
}

func restoreSysctls(s state) error {
	var errs []error
	for _, name := range sysctls {
		value, known := s.Sysctls[name]
		path := filepath.Join("/proc/sys", name)
		if now, err := os.ReadFile(path); !known || err == nil && strings.TrimSuffix(string(now), "\n") == value {
			continue
		}
		if err := os.WriteFile(path, []byte(value), 0); err != nil {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// mountsBelow returns the mount points at and below the directories, the oldest first.
func mountsBelow(dirs ...string) (points []string, err error) {
	info, err := os.ReadFile("/proc/self/mountinfo")
	for line := range strings.Lines(string(info)) {
		point := strings.Fields(line)[4] // see proc_pid_mountinfo(5)
		if slices.ContainsFunc(dirs, func(d string) bool { return strings.HasPrefix(point+"/", d+"/") }) {
			points = append(points, point)
		}
	}
	return points, err
}

// unmountBelow removes all mounts below the directories in reverse order.
func unmountBelow(dirs ...string) error {
	points, err := mountsBelow(dirs...)
	errs := []error{err}
	for _, point := range slices.Backward(points) {
		if err := unix.Unmount(point, unix.MNT_DETACH|unix.UMOUNT_NOFOLLOW); err != nil && err != unix.EINVAL {
			errs = append(errs, fmt.Errorf("unmount %s: %w", point, err))
		}
	}
	return errors.Join(errs...)
}

// saveLogs copies the logs of the run to a directory that is not removed.
func saveLogs(dir string) error {
	logs := dir + ".logs"
	if err := os.RemoveAll(logs); err != nil {
		return err
	}
	if err := os.Mkdir(logs, 0o755); err != nil {
		return err
	}
	if err := CopyLogs(dir, logs); err != nil {
		return err
	}
	if isDir(podLogs) {
		return os.CopyFS(filepath.Join(logs, "pods"), os.DirFS(podLogs))
	}
	return nil
}
