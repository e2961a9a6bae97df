// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package podcontext

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/linux/openat"
	"example.io/coredump/pkg/node/pod/identity"
)

// kubeletLogs is the default directory of container logs, see podLogsDir in the configuration of
// the kubelet.
const kubeletLogs = "/var/log/pods"

// maxFiles limits the number of files that are listed in a directory.
const maxFiles = 1024

// logFile is the log of one run of a container.
type logFile struct {
	// root is the directory to which the names are relative. rotated is the newest older part that
	// is not compressed, or "". Neither file needs to exist.
	root          *os.File
	name, rotated string
	// missing is the error if name does not exist, or nil if that is normal.
	missing error
}

// locate returns the log of a container, or nil if it has none or must not be read. The caller
// closes its root.
func (l Logs) locate(id cgroup.ID, c identity.Container) (*logFile, error) {
	if !l.Enabled() || c.Sandbox {
		return nil, nil
	}
	root, err := os.OpenFile(cmp.Or(l.Docker, l.Root), os.O_RDONLY|unix.O_DIRECTORY, 0)
	if err != nil {
		return nil, fmt.Errorf("open directory of container logs: %w", err)
	}
	if l.Docker != "" {
		return new(dockerLog(root, id.ContainerID)), nil
	}
	dir, name := find(root, id, c)
	if name == "" {
		return nil, root.Close()
	}
	f := &logFile{root: root, name: path.Join(dir, name)}
	others := list(root, dir)
	if len(others) > 0 {
		f.missing = ErrLogRemoved
	}
	if older := rotated(others, name); older != "" {
		f.rotated = path.Join(dir, older)
	}
	return f, nil
}

// find returns the directory of a log below the root, and its name: the log that the runtime
// reports, or the newest log of the container. The name is empty if there is no log.
func find(root *os.File, id cgroup.ID, c identity.Container) (dir, name string) {
	if relative, ok := strings.CutPrefix(c.LogPath, kubeletLogs+"/"); ok {
		return path.Dir(relative), path.Base(relative)
	}
	if c.Container == "" || strings.Contains(c.Container, "/") {
		return "", ""
	}
	dir = c.Namespace + "_" + c.Pod + "_" + id.PodUID + "/" + c.Container
	newest := -1
	for _, n := range list(root, dir) {
		if number, ok := strings.CutSuffix(n, ".log"); ok {
			if i, err := strconv.Atoi(number); err == nil && i > newest {
				newest = i
				name = n
			}
		}
	}
	return dir, name
}

// rotated returns the newest of the names that is a rotated log and not compressed,
// <name>.<yyyymmdd-hhmmss>, or "".
func rotated(names []string, name string) string {
	newest := ""
	for _, n := range names {
		if time, ok := strings.CutPrefix(n, name+"."); ok && strings.Trim(time, "0123456789-") == "" && n > newest {
			newest = n
		}
	}
	return newest
}

// list returns the names in a directory, or nothing if it cannot be read.
func list(root *os.File, dir string) []string {
	f, err := open(root, dir, unix.O_DIRECTORY)
	if err != nil {
		return nil
	}
	defer f.Close()
	names, _ := f.Readdirnames(maxFiles)
	slices.Sort(names)
	return names
}

// open opens a file below the root. It does not follow links, and does not block on a FIFO.
func open(root *os.File, name string, flags uint64) (*os.File, error) {
	fd, err := openat.Open(int(root.Fd()), name, unix.OpenHow{
		Flags:   unix.O_RDONLY | unix.O_NONBLOCK | unix.O_NOCTTY | flags,
		Resolve: unix.RESOLVE_BENEATH | unix.RESOLVE_NO_SYMLINKS | unix.RESOLVE_NO_MAGICLINKS,
	})
	if err != nil {
		return nil, &fs.PathError{Op: "open", Path: name, Err: err}
	}
	return os.NewFile(uintptr(fd), name), nil
}

// openLog opens a regular file below the root, and returns its size.
func openLog(root *os.File, name string) (*os.File, int64, error) {
	f, err := open(root, name, 0)
	if errors.Is(err, unix.ELOOP) {
		return nil, 0, fmt.Errorf("the log %s is a link, which is not followed: with Docker, use presets/docker.yaml", name)
	}
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = &fs.PathError{Op: "read", Path: name, Err: errors.New("not a regular file")}
	}
	if err != nil {
		f.Close()
		return nil, 0, err
	}
	return f, info.Size(), nil
}
