// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corefile

import "debug/elf"

const (
	// MaxFrames is the maximum length of CrashInfo.Frames.
	MaxFrames = 8
	// maxOthers is the maximum length of CrashInfo.Others.
	maxOthers = 16
	// maxModules is the maximum length of CrashInfo.Modules.
	maxModules = 2048
)

// CrashInfo describes the crash that a core records. Unknown values are zero. Strings are copied
// from the core unchanged, so the crashed process controls them. Stored reports contain it as JSON;
// see stacktrace.Report.
type CrashInfo struct {
	Class   elf.Class   `json:"class,omitempty"`
	Data    elf.Data    `json:"data,omitempty"`
	Machine elf.Machine `json:"machine,omitempty"`
	// PromisedSize is the size of the complete core in bytes, according to its headers.
	PromisedSize int64 `json:"promisedSize,omitempty"`

	// Signal is the signal that ended the process, Code its si_code and Meaning the text for that
	// code; see sigaction(2). HasCode is false if the core does not contain the code. A core with
	// threads but no signal is a snapshot of a process that kept running, for example from gcore.
	Signal  int32  `json:"signal,omitempty"`
	Code    int32  `json:"code,omitempty"`
	HasCode bool   `json:"hasCode,omitempty"`
	Meaning string `json:"meaning,omitempty"`
	// Fault reports whether an instruction or a system call of the crashing thread raised the
	// signal. Otherwise a process sent it, usually this one, as abort(3) does.
	Fault bool `json:"fault,omitempty"`
	// Address is the fault address. It has no meaning unless HasAddress: some faults have none, for
	// example those of non-canonical addresses on amd64.
	Address    uint64 `json:"address,omitempty"`
	HasAddress bool   `json:"hasAddress,omitempty"`
	// Foreign reports whether another process sent the signal. The stack of the thread then does
	// not show why.
	Foreign bool `json:"foreign,omitempty"`

	// PID and TID are the IDs of the process and of the crashing thread in the PID namespace of the
	// process. In a snapshot, TID is the main thread. Comm is the name of the process, at most 15
	// bytes.
	PID  int64  `json:"pid,omitempty"`
	TID  int64  `json:"tid,omitempty"`
	Comm string `json:"comm,omitempty"`
	// Executable is the path of the program's file as the process saw it, or the program's name if
	// the path is not known.
	Executable string `json:"executable,omitempty"`
	// Threads is the number of threads. Rank is the position of the crashing thread in the order
	// of CompareThreads, starting at 1.
	Threads int `json:"threads,omitempty"`
	Rank    int `json:"rank,omitempty"`

	// Frames are the innermost calls of the crashing thread, at most MaxFrames. The first is the
	// crash location, the others are return addresses. Functions that were compiled without frame
	// pointers are missing. Gap reports whether functions may be missing between the first two
	// frames.
	Frames []Location `json:"frames,omitempty"`
	Gap    bool       `json:"gap,omitempty"`
	// Others are the locations of the other threads, in the order of the core, at most 16.
	Others []ThreadLocation `json:"others,omitempty"`
	// Modules are the mapped ELF files, at most 2048: the executable, the file of the crash
	// location, then the others by address. If there are more, those in the middle are missing.
	Modules []Module `json:"modules,omitempty"`
}

// Continued reports whether the process kept running after its core was written, as with gcore.
func (c *CrashInfo) Continued() bool { return c.Threads > 0 && c.Signal == 0 }

// Location is a location in the code.
type Location struct {
	Address uint64 `json:"address,omitempty"`
	// Module is the path of the file that is mapped at the address, Offset the offset in that file,
	// and BuildID its GNU build ID in hex.
	Module  string `json:"module,omitempty"`
	Offset  uint64 `json:"offset,omitempty"`
	BuildID string `json:"buildID,omitempty"`
}

// ThreadLocation is the location of a thread.
type ThreadLocation struct {
	TID int64 `json:"tid,omitempty"`
	Location
}

// Module is a file that was mapped into the process.
type Module struct {
	Path    string `json:"path,omitempty"`
	BuildID string `json:"buildID,omitempty"` // GNU build ID in hex
	Start   uint64 `json:"start,omitempty"`   // address of its first segment
}

// CrashInfo returns the crash information of the core. The caller owns the result.
func (c *Core) CrashInfo() CrashInfo {
	if c.headers.ByteOrder == nil {
		return CrashInfo{}
	}
	pr := &c.process
	h := c.headers.Header
	info := CrashInfo{Class: h.Class, Data: h.Data, Machine: h.Machine, PromisedSize: h.PromisedSize, PID: pr.pid, Comm: pr.comm}
	m := c.allMappings()
	if exe := m.executable(pr); exe != nil {
		info.Executable = exe.Path
	} else {
		info.Executable = c.programPath()
	}
	info.Modules = m.modules(pr)
	if pr.count == 0 {
		return info
	}
	reason, hasCode := pr.reason()
	complete := c.headDone && !c.notesCut
	if reason.signal == 0 && !complete {
		return info // not a snapshot: the crashing thread may come last
	}
	info.Signal = reason.signal
	if hasCode {
		info = info.With(Siginfo{reason.signal, reason.code, reason.address})
	}
	info.TID = pr.crashed().tid
	info.Threads = pr.count
	if complete {
		info.Rank = pr.rank(info.TID)
	}
	addresses, direct := c.frames(m)
	for _, a := range addresses {
		info.Frames = append(info.Frames, m.location(a))
	}
	info.Gap = len(info.Frames) > 1 && !direct
	info.Others = c.otherThreads(m, info.TID)
	return info
}

// otherThreads returns the locations of all threads except one.
func (c *Core) otherThreads(m *mappings, except int64) (all []ThreadLocation) {
	if !c.machine.known() {
		return nil
	}
	for _, t := range c.process.threads {
		if int64(t.tid) != except && len(all) < maxOthers {
			all = append(all, ThreadLocation{int64(t.tid), m.location(t.pc)})
		}
	}
	return all
}

// isFault reports whether the crashing thread raised the signal; see CrashInfo.Fault. The kernel
// raises these signals with a code above 0, which can be SI_KERNEL. Processes cannot use such codes
// for other processes; see rt_sigqueueinfo(2).
func isFault(signal, code int32) bool {
	switch signal {
	case SIGILL, SIGFPE, SIGSEGV, SIGBUS, SIGTRAP, SIGSYS:
		return code > 0
	}
	return false
}
