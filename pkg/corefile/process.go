// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile

import "cmp"

// maxThreads limits the number of threads in memory, 24 bytes each. All threads are counted.
const maxThreads = 1 << 17

// process contains the data from the notes about the process and its threads.
type process struct {
	hasInfo    bool
	pid        int64
	comm, args string

	// Addresses from the auxiliary vector: of the program headers, the entry point and the path of
	// the executable, and of the vDSO. They are 0 if unknown.
	phdr, entry, path, vdso uint64
	platform                uint64 // address of the name of the platform
	auxv, auxvSize          int64  // offset and size of the auxiliary vector in the core

	count     int          // of threads
	threads   []thread     // the first of them
	current   threadStatus // the thread of the current notes
	likeliest threadStatus // the likeliest crashing thread before it
	fatal     siginfo      // first siginfo with a fatal signal, of any thread
	snapshot  bool         // the signal has SnapshotMark
}

// SnapshotMark is the value of the SIGABRT in the snapshots of release 21d51f4, which dumped a copy
// of the process. Later snapshots have no signal.
const SnapshotMark = 0x736e6170 // "snap"

// siQueue is the code of signals with a value; see sigqueue(3).
const siQueue = -1

type thread struct {
	tid int32
	pc  uint64
	// status is the offset of its struct elf_prstatus in the core, or 0 if it has none.
	status int64
}

// siginfo is the content of NT_SIGINFO; see sigaction(2).
type siginfo struct {
	signal, code int32
	address      uint64
}

// threadStatus is the state of a thread that may be the crashing one.
type threadStatus struct {
	tid    int64
	signal int32 // pr_cursig
	info   siginfo
	regs   registers
	status int64 // see thread
}

// isFatal reports whether a signal ends a process with a core; see signal(7). Other signals occur
// in cores of running processes that a debugger had stopped.
func isFatal(signal int32) bool {
	switch signal {
	case SIGQUIT, SIGILL, SIGTRAP, SIGABRT, SIGBUS, SIGFPE,
		SIGSEGV, SIGXCPU, SIGXFSZ, SIGSYS:
		return true
	}
	return false
}

// likelihood returns a rank; the thread with the highest one is considered the crashing thread. The
// kernel and gdb write the same signal for all threads, and put the crashing thread first.
// createdump writes the signal only for the crashing thread, at any position. gdb writes for each
// thread the siginfo of its own last signal.
//
// In a snapshot, the main thread has the highest rank. Its ID is that of the process.
func (s *threadStatus) likelihood(pid int64) int {
	switch {
	case isFatal(s.signal) && (s.info.signal == 0 || s.info.signal == s.signal):
		return 4
	case s.signal == 0 && isFatal(s.info.signal):
		return 3
	case isFatal(s.signal):
		return 2
	case s.tid == pid:
		return 1
	}
	return 0
}

func (pr *process) addThread(s threadStatus) {
	pr.likeliest = pr.crashed()
	pr.current = s
	if pr.count++; len(pr.threads) < maxThreads {
		pr.threads = append(pr.threads, thread{int32(s.tid), s.regs.pc, s.status})
	}
}

// addSiginfo adds a siginfo to the current thread, or to the process if no thread has been read
// yet.
func (pr *process) addSiginfo(s siginfo) {
	if pr.count > 0 && pr.current.info == (siginfo{}) {
		pr.current.info = s
	}
	if pr.fatal.signal == 0 && isFatal(s.signal) {
		pr.fatal = s
	}
}

// crashed returns the crashing thread, according to the notes that have been read so far.
func (pr *process) crashed() threadStatus {
	if pr.count > 1 && pr.likeliest.likelihood(pr.pid) >= pr.current.likelihood(pr.pid) {
		return pr.likeliest
	}
	return pr.current
}

// reason returns the signal that ended the process. The signal is 0 for a snapshot of a running
// process. hasCode is false if the code is unknown.
func (pr *process) reason() (s siginfo, hasCode bool) {
	thread := pr.crashed()
	switch {
	case pr.snapshot:
		return siginfo{}, false
	case isFatal(thread.signal) && thread.info.signal == thread.signal, thread.signal == 0 && isFatal(thread.info.signal):
		return thread.info, true
	case isFatal(thread.signal) && pr.fatal.signal == thread.signal, thread.signal == 0:
		return pr.fatal, pr.fatal.signal != 0
	case isFatal(thread.signal):
		return siginfo{signal: thread.signal}, false
	}
	return siginfo{}, false
}

// CompareThreads compares the IDs of two threads of a process in the order in which the kernel
// assigns them: upward from the ID of the process, and after pid_max from the lowest one again.
// That is the order of their creation, until the kernel passes the ID of the process again. A core
// does not show whether it has.
func CompareThreads(pid, a, b int64) int { return cmp.Compare(uint64(a-pid), uint64(b-pid)) }

// rank returns the position of a thread in the order of CompareThreads, starting at 1. It returns 0
// if the position is unknown.
func (pr *process) rank(tid int64) int {
	if pr.count > len(pr.threads) {
		return 0
	}
	rank := 1
	for _, t := range pr.threads {
		if CompareThreads(pr.pid, int64(t.tid), tid) < 0 {
			rank++
		}
	}
	return rank
}

// setAuxiliary stores an entry of the auxiliary vector; see getauxval(3).
func (pr *process) setAuxiliary(kind, value uint64) {
	switch kind {
	case 3: // AT_PHDR
		pr.phdr = value
	case 9: // AT_ENTRY
		pr.entry = value
	case 15: // AT_PLATFORM
		pr.platform = value
	case 31: // AT_EXECFN
		pr.path = value
	case 33: // AT_SYSINFO_EHDR
		pr.vdso = value
	}
}
