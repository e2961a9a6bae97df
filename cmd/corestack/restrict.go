// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"fmt"
	"os"
	"runtime"
	"runtime/debug"
	"slices"
	"syscall"

	seccomp "github.com/elastic/go-seccomp-bpf"
	"golang.org/x/sys/unix"
)

const (
	// nobody is the user ID and the group ID of corestack. The node handler needs it to kill
	// corestack, and has it as osthread.Nobody.
	nobody = 65534
	// maxMemory limits the private memory in bytes. It is below the memory limit of the node
	// handler's pod: if the pod exceeded its limit, the kernel would also kill the node handler.
	maxMemory = 96 << 20
	// unusedMemory is what the Go runtime maps without using it, in bytes: an index of the heap,
	// and a buffer for FIPS 140. RLIMIT_DATA counts it.
	unusedMemory = 64 << 20
	// softMemory is the memory in bytes above which the garbage collector works harder.
	softMemory = 32 << 20
	// maxCPU limits the CPU time in seconds.
	maxCPU = 30
)

// allowed contains the system calls of the Go runtime, and those that read open files. The program
// cannot open files or sockets, start programs, or signal other processes.
var allowed = []string{
	"brk", "clock_gettime", "clock_nanosleep", "close", "epoll_create1", "epoll_ctl", "epoll_pwait", "eventfd2",
	"exit", "exit_group", "fcntl", "fstat", "futex", "getpid", "getrandom", "getrlimit", "gettid", "lseek", "madvise",
	"mincore", "mmap", "mprotect", "munmap", "nanosleep", "pread64", "read", "restart_syscall", "rt_sigaction",
	"rt_sigprocmask", "rt_sigreturn", "sched_getaffinity", "sched_yield", "set_robust_list", "sigaltstack", "tgkill", "write",
}

// restrict drops all permissions, and limits memory and CPU time. seconds is that time, and calls
// are system calls in addition to allowed.
func restrict(seconds uint64, calls ...string) error {
	debug.SetMemoryLimit(softMemory)
	for resource, limit := range map[int]uint64{
		unix.RLIMIT_CORE: 0, unix.RLIMIT_FSIZE: 0, unix.RLIMIT_CPU: seconds, unix.RLIMIT_DATA: maxMemory + unusedMemory,
	} {
		if err := unix.Setrlimit(resource, &unix.Rlimit{Cur: limit, Max: limit}); err != nil {
			return fmt.Errorf("limit resources: %w", err)
		}
	}
	if os.Geteuid() == 0 {
		// The capabilities end with the user ID 0; see capabilities(7).
		if err := syscall.Setgroups(nil); err != nil {
			return fmt.Errorf("drop groups: %w", err)
		}
		if err := syscall.Setresgid(nobody, nobody, nobody); err != nil {
			return fmt.Errorf("change group: %w", err)
		}
		if err := syscall.Setresuid(nobody, nobody, nobody); err != nil {
			return fmt.Errorf("change user: %w", err)
		}
	}
	if err := unix.Prctl(unix.PR_SET_DUMPABLE, 0, 0, 0, 0); err != nil {
		return fmt.Errorf("disable core dumps: %w", err)
	}
	// LoadFilter sets no_new_privs only for its thread, which must then also load the filter.
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	err := seccomp.LoadFilter(seccomp.Filter{
		NoNewPrivs: true, Flag: seccomp.FilterFlagTSync,
		Policy: seccomp.Policy{
			DefaultAction: seccomp.ActionErrno,
			Syscalls: []seccomp.SyscallGroup{
				{Action: seccomp.ActionAllow, Names: slices.Concat(allowed, calls)},
				{Action: seccomp.ActionAllow, NamesWithCondtions: []seccomp.NameWithConditions{{
					Name:       "clone", // only threads
					Conditions: []seccomp.Condition{{Argument: 0, Operation: seccomp.BitsSet, Value: unix.CLONE_THREAD}},
				}}},
			},
		},
	})
	if err != nil {
		return fmt.Errorf("restrict system calls: %w", err)
	}
	return nil
}
