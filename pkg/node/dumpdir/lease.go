// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package dumpdir

import "golang.org/x/sys/unix"

// writer is the result of hasWriter.
type writer int

const (
	writerNone writer = iota
	writerOpen
	writerUnknown // without leases or CAP_LEASE
)

// hasWriter reports whether a process has the file open for writing. It requests a read lease,
// which the kernel refuses (EAGAIN) while a descriptor or a mapping for writing exists; see
// F_SETLEASE in fcntl(2). On overlayfs, only descriptors count. fsnotify v1.10 does not provide the
// event IN_CLOSE_WRITE.
//
// The lease requires the ownership of the file or CAP_LEASE, and a file system with leases. It is
// released immediately. A process that opens the file for writing meanwhile waits for microseconds,
// and causes the signal SIGIO, which Go programs ignore.
func (f *File) hasWriter() writer {
	w := requestLease(int(f.file.Fd()))
	if w == writerOpen && !f.root.leases {
		return writerUnknown
	}
	return w
}

func requestLease(fd int) writer {
	switch _, err := unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_RDLCK); err {
	case nil:
		_, _ = unix.FcntlInt(uintptr(fd), unix.F_SETLEASE, unix.F_UNLCK)
		return writerNone
	case unix.EAGAIN:
		return writerOpen
	}
	return writerUnknown
}

// testLeases reports whether the file system supports leases. It requests one for a new file. If
// the disk is too full for that file, it returns true, so that dumps can still be uploaded. Without
// leases, the file system then only delays them.
func (r *Root) testLeases() bool {
	const name = "lease-test"
	dir := int(r.quarantine.Fd())
	_ = unix.Unlinkat(dir, name, 0) // remains if a process was killed here
	if err := writeFile(dir, name, nil); err != nil {
		return true
	}
	defer func() { _ = unix.Unlinkat(dir, name, 0) }()
	fd, err := openBelow(dir, name, unix.O_RDONLY)
	if err != nil {
		return true
	}
	defer unix.Close(fd)
	return requestLease(fd) == writerNone
}
