// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package process

import (
	"fmt"
	"io"
	"os"

	"golang.org/x/sys/unix"

	"example.io/coredump/pkg/node/capture/heldcore"
	"example.io/coredump/pkg/node/linux/procfs"
)

// OpenMemory opens the files mem and pagemap of the process. They stay those of the process if its
// PID is reused.
func (p *Process) OpenMemory() (memory, pages *os.File, err error) {
	if memory, err = procfs.Open(p.thread, "mem"); err != nil {
		return nil, nil, err
	}
	if pages, err = procfs.Open(p.thread, "pagemap"); err != nil {
		memory.Close()
		return nil, nil, err
	}
	return memory, pages, nil
}

// Memory is the memory of a process. It has its own descriptors, so that a blocked reader can
// outlive the Process.
type Memory struct {
	process       *Process
	memory, pages *os.File
}

// Memory returns the memory of the process. It does not block. The caller closes it.
func (p *Process) Memory() (*Memory, error) {
	thread, err := unix.FcntlInt(uintptr(p.thread), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return nil, err
	}
	return &Memory{process: &Process{proc: -1, thread: thread, tid: p.tid}}, nil
}

// Open returns what package heldcore needs of the process. It is valid until Close. Open blocks
// while the mappings of the process are locked.
func (m *Memory) Open() (held heldcore.Process, err error) {
	p := m.process
	if m.memory, m.pages, err = p.OpenMemory(); err != nil {
		return held, err
	}
	described, err := p.Mappings()
	if err != nil {
		return held, err
	}
	return heldcore.Process{
		Memory:        m.memory,
		Pages:         m.pages,
		Mappings:      heldMappings(described),
		OpenShared:    func(m *heldcore.Mapping) *os.File { return p.OpenMapping(m.Start, m.End) },
		ReadExclusive: p.ReadExclusive,
		Killed:        p.Killed,
	}, nil
}

// ReadExclusive reads memory with process_vm_readv(2), which copies it once instead of twice as the
// file mem does. It returns the number of bytes, or 0 after any error. b must not be empty.
//
// Only this process may map the pages: the kernel would duplicate a page that it shares with its
// parent or child, and charge it to the container.
func (p *Process) ReadExclusive(b []byte, address uint64) int {
	local := unix.Iovec{Base: &b[0]}
	local.SetLen(len(b))
	n, _ := unix.ProcessVMReadv(p.tid, []unix.Iovec{local}, []unix.RemoteIovec{{Base: uintptr(address), Len: len(b)}}, 0)
	// The system call identifies the thread by its ID, which another one gets after its end.
	if n < 0 || unix.Fstatat(p.thread, "stat", &unix.Stat_t{}, 0) != nil {
		return 0
	}
	return n
}

func heldMappings(described []Mapping) []heldcore.Mapping {
	held := make([]heldcore.Mapping, len(described))
	for i, m := range described {
		held[i] = m.Mapping
	}
	return held
}

// Close closes the descriptors.
func (m *Memory) Close() {
	m.memory.Close()
	m.pages.Close()
	m.process.Close()
}

// fileKinds returns the devices of the local file systems and of shared memory.
func (p *Process) fileKinds() (fileKinds, error) {
	local, err := p.localDevices()
	if err != nil {
		return nil, err
	}
	kinds := fileKinds{}
	for device := range local {
		kinds[device] = heldcore.Local
	}
	own, err := procfs.Open(p.thread, "mountinfo")
	if err != nil {
		return nil, fmt.Errorf("read mounts of the process: %w", err)
	}
	defer own.Close()
	for m := range mounts(io.LimitReader(own, maxProcFile)) {
		if m.kind == "tmpfs" {
			kinds[m.device] = heldcore.SharedMemory
		}
	}
	device, err := sharedMemoryDevice()
	kinds[device] = heldcore.SharedMemory
	return kinds, err
}

// sharedMemoryDevice returns the device of the tmpfs that is not mounted anywhere. It contains
// anonymous shared memory, that of System V, and the files of memfd_create(2).
func sharedMemoryDevice() (string, error) {
	fd, err := unix.MemfdCreate("device", unix.MFD_CLOEXEC)
	if err != nil {
		return "", fmt.Errorf("find the device of shared memory: %w", err)
	}
	defer unix.Close(fd)
	var st unix.Stat_t
	err = unix.Fstat(fd, &st)
	return fmt.Sprintf("%d:%d", unix.Major(st.Dev), unix.Minor(st.Dev)), err
}
