// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"fmt"
	"io"
	"iter"
	"os"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/linux/osthread"
	"example.io/coredump/pkg/node/linux/procfs"
)

// hostMounts lists the mounts of the host.
const hostMounts = "/proc/1/mountinfo"

// localFileSystems are types of file systems that respond without another program or machine. NFS
// and FUSE can block a reader for any time.
var localFileSystems = []string{
	"bcachefs", "btrfs", "erofs", "ext2", "ext3", "ext4", "f2fs", "overlay", "squashfs", "tmpfs", "xfs", "zfs",
}

// localDevices returns the devices of the local file systems that the process uses.
func (p *Process) localDevices() (map[string]bool, error) {
	mounts, err := os.Open(hostMounts)
	if err != nil {
		return nil, fmt.Errorf("read mounts of the host: %w", err)
	}
	defer mounts.Close()
	local := localDevices(mounts)
	if p.inHostUserNamespace() {
		own, err := procfs.Open(p.thread, "mountinfo")
		if err != nil {
			return nil, fmt.Errorf("read mounts of the process: %w", err)
		}
		defer own.Close()
		if root := rootOverlay(io.LimitReader(own, maxProcFile)); root != "" {
			local[root] = true
		}
	}
	return local, nil
}

// inHostUserNamespace reports whether the process is in the user namespace of the host. In another
// one, it could have mounted an overlay over a file system that blocks readers.
func (p *Process) inHostUserNamespace() bool {
	var own, host unix.Stat_t
	return unix.Fstatat(p.thread, "ns/user", &own, 0) == nil &&
		unix.Stat(osthread.HostNamespaces()+"/user", &host) == nil && own.Dev == host.Dev && own.Ino == host.Ino
}

// localDevices returns the devices of the local file systems in the mountinfo of the host.
//
// It omits devices that are only mounted in the directory of the kubelet. They are volumes of pods.
// An open file would keep such a file system active after it was unmounted. The volume could then
// be detached before the kernel has written all data.
func localDevices(mountinfo io.Reader) map[string]bool {
	local := map[string]bool{}
	for m := range mounts(mountinfo) {
		if slices.Contains(localFileSystems, m.kind) && !strings.Contains(m.directory, "/kubelet/") {
			local[m.device] = true
		}
	}
	return local
}

// rootOverlay returns the device of the overlay that is mounted at / according to a mountinfo, or
// "".
func rootOverlay(mountinfo io.Reader) (device string) {
	for m := range mounts(mountinfo) {
		if m.directory == "/" { // a later mount hides an earlier one
			device = ""
			if m.kind == "overlay" {
				device = m.device
			}
		}
	}
	return device
}

// mount is a mounted file system of the given kind, such as ext4.
type mount struct{ device, directory, kind string }

// mounts returns the mounts in a mountinfo; see proc_pid_mountinfo(5). The kind follows the
// separator "-".
func mounts(mountinfo io.Reader) iter.Seq[mount] {
	return func(yield func(mount) bool) {
		for line := range readableLines(mountinfo) {
			location, fileSystem, ok := strings.Cut(line, " - ")
			fields := strings.Fields(location)
			kind, _, _ := strings.Cut(fileSystem, " ")
			if ok && len(fields) > 4 && !yield(mount{fields[2], fields[4], kind}) {
				return
			}
		}
	}
}
