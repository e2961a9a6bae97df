// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"encoding/binary"
	"os"
	"strings"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/openat"
)

// fileIDKernfs is FILEID_KERNFS of include/linux/exportfs.h: the handle of a cgroup is its ID.
const fileIDKernfs = 0xfe

// CgroupID identifies a cgroup v2. On 64-bit machines, the kernel never reuses it. 0 is unknown.
type CgroupID uint64

// CgroupOf returns the cgroup of the process of a pidfd, or 0. Since Linux 6.15, the pidfd keeps it
// after the process was reaped; see pidfs_exit in fs/pidfs.c.
func CgroupOf(pidfd int) CgroupID {
	for range 2 { // the first attempt fails if the process is reaped meanwhile
		info := unix.PidfdInfo{Mask: unix.PIDFD_INFO_CGROUPID | unix.PIDFD_INFO_EXIT}
		if unix.IoctlPidfdInfo(pidfd, &info) == nil && info.Mask&unix.PIDFD_INFO_CGROUPID != 0 {
			return CgroupID(info.Cgroupid)
		}
	}
	return 0
}

// Line returns the line of the cgroup in /proc/<pid>/cgroup, or "" if it is unknown or was removed.
// The caller needs the mounts of the host and CAP_DAC_READ_SEARCH.
func (id CgroupID) Line() string {
	for _, mount := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/unified"} {
		if path, ok := strings.CutPrefix(id.pathIn(mount), mount+"/"); ok {
			return "0::/" + path + "\n"
		}
	}
	return ""
}

// pathIn returns the directory of the cgroup in a mount of cgroup v2, or "".
func (id CgroupID) pathIn(mount string) string {
	root, err := unix.Open(mount, unix.O_RDONLY|unix.O_DIRECTORY|unix.O_CLOEXEC, 0)
	if err != nil {
		return ""
	}
	defer unix.Close(root)
	var fs unix.Statfs_t
	if unix.Fstatfs(root, &fs) != nil || fs.Type != unix.CGROUP2_SUPER_MAGIC {
		return ""
	}
	handle := unix.NewFileHandle(fileIDKernfs, binary.NativeEndian.AppendUint64(nil, uint64(id)))
	dir, err := unix.OpenByHandleAt(root, handle, openDir)
	if err != nil {
		return ""
	}
	defer unix.Close(dir)
	path, _ := os.Readlink(openat.Path(dir))
	return path
}
