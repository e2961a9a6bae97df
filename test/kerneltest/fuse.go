// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package kerneltest

import (
	"encoding/binary"
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"example.io/coredump/test/required"
)

// SlowFile creates a file that can never be read. A process that maps it into memory blocks in a
// page fault, and so does the kernel when it dumps that process. See include/uapi/linux/fuse.h. The
// test must defer end: until then, blocked processes cannot be killed, and t.Cleanup waits for
// them.
func SlowFile(t testing.TB, name string, size int64) (end func()) {
	t.Helper()
	required.NoError(t, os.WriteFile(name, nil, 0o600))
	end = SlowMount(t, name, unix.S_IFREG|0o444, size)
	if err := refusePolling(name); err != nil {
		end()
		t.Fatalf("poll %s: %v", name, err)
	}
	return end
}

// refusePolling lets the kernel learn that the file system cannot poll, so that it never asks
// again. Otherwise os.Open would ask, in a system call that Go cannot preempt. A garbage collection
// would then wait for that call, and the server, which is a goroutine, for the collection.
func refusePolling(name string) error {
	fd, err := unix.Open(name, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return pollInput(fd, 0)
}

// SlowMount mounts a file system that never responds to reads and lookups. Its root has the given
// mode and size.
func SlowMount(t testing.TB, name string, mode uint32, size int64) (end func()) {
	t.Helper()
	required.Root(t, "needs root to mount a file system")
	dev, err := unix.Open("/dev/fuse", unix.O_RDWR|unix.O_CLOEXEC, 0)
	if err != nil {
		required.Missing(t, "no FUSE here: "+err.Error())
	}
	if err := unix.Mount("slow", name, "fuse", 0, fmt.Sprintf("fd=%d,rootmode=%o,user_id=0,group_id=0", dev, mode)); err != nil {
		unix.Close(dev)
		required.Missing(t, "mounting is not allowed here: "+err.Error())
	}
	served := make(chan struct{})
	go func() { defer close(served); serveSlowly(dev, mode, size) }()
	return func() {
		// Blocked processes and the server get an error.
		required.NoError(t, unix.Unmount(name, unix.MNT_FORCE|unix.MNT_DETACH))
		<-served
		unix.Close(dev)
	}
}

// serveSlowly responds to all requests except lookups and reads, until the file system is
// unmounted.
func serveSlowly(dev int, mode uint32, size int64) {
	const (
		opLookup      = 1
		opForget      = 2
		opGetattr     = 3
		opOpen        = 14
		opRead        = 15
		opInit        = 26
		opInterrupt   = 36
		opBatchForget = 42
	)
	request := make([]byte, 1<<17)
	for {
		n, err := unix.Read(dev, request)
		if err == unix.EINTR || err == unix.EAGAIN || err == unix.ENOENT {
			continue
		}
		if err != nil || n < 40 {
			return
		}
		le := binary.LittleEndian
		var body []byte
		errno := int32(0)
		switch le.Uint32(request[4:]) {
		case opLookup, opRead, opForget, opBatchForget, opInterrupt: // the last three need no response; Go interrupts its threads often
			continue
		case opInit:
			body = make([]byte, 64)
			le.PutUint32(body, 7)
			le.PutUint32(body[4:], 31)
			le.PutUint32(body[20:], 1<<16) // max_write: a write with its header must fit into request
		case opGetattr:
			body = make([]byte, 104)
			le.PutUint64(body, 1000) // valid for that many seconds
			le.PutUint64(body[16:], 1)
			le.PutUint64(body[24:], uint64(size))
			le.PutUint32(body[16+60:], mode)
			le.PutUint32(body[16+64:], 1)
		case opOpen:
			body = make([]byte, 16)
		default:
			errno = -int32(unix.ENOSYS)
		}
		response := make([]byte, 16, 16+len(body))
		le.PutUint32(response, uint32(16+len(body)))
		le.PutUint32(response[4:], uint32(errno))
		copy(response[8:16], request[8:16])
		_, _ = unix.Write(dev, append(response, body...)) // the next read returns an error if the file system was unmounted
	}
}
