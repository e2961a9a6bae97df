// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

// The maximum lengths of the lists in a CrashSummary.
const (
	MaxFrames       = 80
	MaxOtherThreads = 16
	MaxStacks       = 16
	MaxStackFrames  = 16
	MaxTrace        = 32
	MaxModules      = 32
	MaxProblems     = 4
)

// CrashSummary summarizes a crash. Debuggers can read more from the core, for example the values of
// variables. The crashed process controls all of this data, so do not trust it more than the
// process.
type CrashSummary struct {
	// text describes the crash in one line that begins with the first error, for example null
	// pointer in parse_header (http.c:212), called from handle (server.c:88). It names the
	// innermost function of the program. Those of the language and its libraries, such as abort,
	// are only in frames. If functions may be missing between two, it says "reached through"
	// instead of "called from". A function without a name follows its nearest caller with one:
	// ha_panic > haproxy+0x1c6e6f.
	// +optional
	Text string `json:"text,omitempty"`
	// title describes the error of a container that ended without a core dump, for example "exit
	// code 1: connection refused" or "liveness probe failed". It is empty if code says the same.
	// +optional
	Title string `json:"title,omitempty"`
	// reason describes the first error in words, for example "failed check". Only lists without
	// stacks have it, and only if the omitted frames determine it.
	// +optional
	Reason string `json:"reason,omitempty"`
	// details replaces the crash location of an exit without a stack, for example "431 of 512 MiB
	// in cache.Put". Older records have it only at the end of text.
	// +optional
	Details string `json:"details,omitempty"`
	// logged is true if the program has caught the error in code and frames, and has logged its
	// trace just before a failed exit.
	// +optional
	Logged bool `json:"logged,omitempty"`
	// errorKind is the kind of the first error: Abort, StackOverflow, HeapFull, Fault, Trap,
	// MissingInstruction, Signal, Uncaught, OutOfMemory or Exit. More can be added. Snapshots and
	// older records lack it.
	//
	// Abort includes failed assertions, uncaught C++ exceptions and panics of Go. StackOverflow
	// includes an abort below more than 10,000 calls. HeapFull applies to Java and JavaScript.
	// Fault includes null pointers and a full /dev/shm. Trap is a failed check of the program, and
	// Signal a signal that was sent, as with kill. Uncaught is a panic or an exception with its
	// trace in the log, OutOfMemory a kill by the kernel, and Exit an exit code without another
	// cause.
	//
	// spec.process.signal is the signal that ended the process. It differs from the first error if
	// a signal handler has reported that, and for abort in the first process of a container, which
	// ends with SIGSEGV. The first signal is unknown if a runtime such as .NET has turned it into
	// an exception.
	// +optional
	ErrorKind ErrorKind `json:"errorKind,omitempty"`
	// hang explains why the process did not continue, for example Deadlock: thread 12 waits in
	// transfer (bank.cc:31) for a mutex held by thread 13, which waits in audit (bank.cc:52) for a
	// mutex held by thread 12. Except for deadlocks, it describes one moment, which a healthy
	// process can also have, and only snapshots and crashes that another process caused have one.
	// +optional
	Hang string `json:"hang,omitempty"`
	// hangTitle is hang in a few words, for example Deadlock in transfer (bank.cc:31). Older
	// records lack it.
	// +optional
	HangTitle string `json:"hangTitle,omitempty"`
	// signature identifies the functions that crashed. Crashes with the same signature probably
	// have the same cause, also in different versions of the program.
	// +optional
	Signature string `json:"signature,omitempty"`
	// group identifies the CrashGroup. Older records lack it, and belong to the group of rule 1.
	// +optional
	Group *CrashGroupKey `json:"group,omitempty"`
	// buildID is the GNU build ID of the executable in hexadecimal.
	// +optional
	BuildID string `json:"buildID,omitempty"`
	// architecture is the architecture of the process, for example amd64.
	// +optional
	Architecture string `json:"architecture,omitempty"`
	// threads is the number of threads.
	// +optional
	Threads int32 `json:"threads,omitempty"`
	// thread is the number of the crashing thread. Threads are numbered by their thread ID,
	// beginning with 1 for the ID of the process. Lower IDs come last.
	// +optional
	Thread int32 `json:"thread,omitempty"`
	// tid is the thread ID of the crashing thread in its PID namespace.
	// +optional
	TID int64 `json:"tid,omitempty"`
	// code is the meaning of si_code, for example "address not mapped"; see sigaction(2). Like
	// address, it belongs to the first error, not to a signal that a handler has raised after it.
	// For Uncaught, OutOfMemory and Exit, it is the error, for example KeyError or "exit code 3".
	// +optional
	Code string `json:"code,omitempty"`
	// address is the fault address, for example 0x8. It is empty if a process sent the signal, for
	// example with kill(2) or abort(3). It is unknown if a handler on an alternate stack has
	// returned before the process ended.
	// +optional
	Address string `json:"address,omitempty"`
	// mappedFile is the path of the file that was mapped at the address of a SIGBUS.
	// +optional
	MappedFile string `json:"mappedFile,omitempty"`
	// instructionSet is the set of an instruction that the processor lacks, such as AVX-512. It is
	// empty if it is uncertain. Older records lack it.
	// +optional
	InstructionSet string `json:"instructionSet,omitempty"`
	// frames contains the stack of the crashing thread, beginning with the crash location. Of a
	// deep stack, it contains the outermost 16 frames, and those around the function that caused
	// the crash. An exit without a stack has one frame with its error, such as <out of memory>.
	// +optional
	// +listType=atomic
	Frames []CrashFrame `json:"frames,omitempty"`
	// activity is like stacks.activity, for the crashing thread. It is empty if the thread did not
	// wait, except in snapshots.
	// +optional
	Activity string `json:"activity,omitempty"`
	// hangRole is like stacks.hangRole, for the crashing thread.
	// +optional
	HangRole HangRole `json:"hangRole,omitempty"`
	// stacks contains the innermost frames of the other threads, at most 16 of each. Threads with
	// equal stacks share an entry. Those with a hangRole come first.
	// +optional
	// +listType=atomic
	Stacks []ThreadStack `json:"stacks,omitempty"`
	// others contains the code locations of at most 16 other threads, if their stacks are unknown.
	// +optional
	// +listType=atomic
	Others []ThreadPlace `json:"others,omitempty"`
	// modules contains at most 32 files that were mapped into the process. The first is the
	// executable, if that is known.
	// +optional
	// +listType=atomic
	Modules []CrashModule `json:"modules,omitempty"`
	// trace contains the first frames in the format of debuggers, one in each line.
	// +optional
	// +listType=atomic
	Trace []string `json:"trace,omitempty"`
	// heap describes the heap of the process in a snapshot. It is read after the stacks, while the
	// process runs. For a heap dump of Java, it has the result of the search for holders.
	// +optional
	Heap *HeapProfile `json:"heap,omitempty"`
	// problems contains at most 4 reasons why functions or stacks are missing, such as a version of
	// a language that is not supported. The stack of the crashing thread is found first. If it is
	// incomplete, the dump does not count as a repeat.
	//
	// Of more than 2,000 libraries, the newest and the oldest 1,000 are read. A process with more
	// than 131,072 mappings has no stacks; Linux allows 65,530 by default. At most 1,024 threads
	// and 8,192 goroutines are read. The newest threads lack their stacks above 8,192 frames or 3
	// MiB in different stacks, and names above 4,096 different addresses in one file. Of a stack
	// with more than 272 calls, or 80 of Python, the middle is omitted.
	// +optional
	// +listType=atomic
	Problems []string `json:"problems,omitempty"`
}

// ErrorKind is the kind of error that ended a process.
type ErrorKind string

const (
	// ErrorAbort means that the program ended itself, for example after a failed assertion.
	ErrorAbort ErrorKind = "Abort"
	// ErrorStackOverflow means that a thread has used its whole stack.
	ErrorStackOverflow ErrorKind = "StackOverflow"
	// ErrorHeapFull means that the heap of Java or JavaScript has reached its limit.
	ErrorHeapFull ErrorKind = "HeapFull"
	// ErrorFault means that an instruction failed, for example because of an invalid pointer.
	ErrorFault ErrorKind = "Fault"
	// ErrorTrap means that the program ended itself with an instruction for failed checks.
	ErrorTrap ErrorKind = "Trap"
	// ErrorMissingInstruction means that the program was built for another processor.
	ErrorMissingInstruction ErrorKind = "MissingInstruction"
	// ErrorSignal means that a signal was sent to the process, usually by another one.
	ErrorSignal ErrorKind = "Signal"
	// ErrorUncaught means that the runtime of the program reported a panic or an exception in the
	// log.
	ErrorUncaught ErrorKind = "Uncaught"
	// ErrorOutOfMemory means that the kernel killed the container for lack of memory.
	ErrorOutOfMemory ErrorKind = "OutOfMemory"
	// ErrorExit means that only the exit code of the container is known.
	ErrorExit ErrorKind = "Exit"
)

// CrashFrame is a function call on a stack, or a code location.
type CrashFrame struct {
	// function is the name of the function, without arguments.
	// +optional
	Function string `json:"function,omitempty"`
	// file is the path of the source file, usually on the machine that built the program.
	// +optional
	File string `json:"file,omitempty"`
	// line is the line in the source file.
	// +optional
	Line int32 `json:"line,omitempty"`
	// inlined is true if the compiler has inlined the function into the next frame's function.
	// +optional
	Inlined bool `json:"inlined,omitempty"`
	// language is the programming language of the function, such as c++, go or python.
	// +optional
	Language string `json:"language,omitempty"`
	// address is the address in memory, for example 0x55d0c8a3f2c1. It is empty for frames of
	// interpreters.
	Address string `json:"address"`
	// module is the path of the mapped file in the file system of the process. It is empty if the
	// address does not belong to a mapped file.
	// +optional
	Module string `json:"module,omitempty"`
	// offset is the offset in the file, for example 0x1f2c.
	// +optional
	Offset string `json:"offset,omitempty"`
	// buildID is the GNU build ID of the module in hexadecimal.
	// +optional
	BuildID string `json:"buildID,omitempty"`
	// signal is the name of the signal that interrupted the next frame, if that was the first
	// error. The frames before this one belong to its handler.
	// +optional
	Signal string `json:"signal,omitempty"`
	// omitted is the number of frames between this one and the next that are not in the list.
	// +optional
	Omitted int32 `json:"omitted,omitempty"`
	// dependency is the package that this function has called, or belongs to, if the error happened
	// inside that package. It is set only in the first frame of a stack that begins with the cause.
	// +optional
	Dependency string `json:"dependency,omitempty"`
	// noReturn is true if the machine code of the function cannot return to its caller.
	// +optional
	NoReturn bool `json:"noReturn,omitempty"`
	// role is Helper or Own if an annotation of the pod or its namespace names the function or its
	// module.
	// +optional
	Role FrameRole `json:"role,omitempty"`
}

// FrameRole is what the owner of a program has said about a function.
type FrameRole string

const (
	// FrameHelper means that the function fails because of its callers.
	FrameHelper FrameRole = "Helper"
	// FrameOwn means that the function belongs to the program, although it looks like a library.
	FrameOwn FrameRole = "Own"
)

// ThreadStack is the stack of one or more threads.
type ThreadStack struct {
	// count is the number of threads with this stack.
	Count int32 `json:"count"`
	// threadIDs contains the IDs of at most 16 of them, in their PID namespace.
	// +optional
	// +listType=atomic
	ThreadIDs []int64 `json:"threadIDs,omitempty"`
	// name is the name of the threads. It is empty if they have different names or the
	// process's name, and if no dump was kept.
	// +optional
	Name string `json:"name,omitempty"`
	// state is the reason for which a goroutine waits, for example chan receive.
	// +optional
	State string `json:"state,omitempty"`
	// activity is what threads were doing, for example running, or waiting for a mutex held by
	// thread 12. It is empty for goroutines, and if it is unknown.
	// +optional
	Activity string `json:"activity,omitempty"`
	// hangRole is the part of the threads in the hang: Deadlocked, Blocking, Blocked or Busy. It
	// is empty if they have none.
	// +optional
	HangRole HangRole `json:"hangRole,omitempty"`
	// frames contains the innermost frames.
	// +listType=atomic
	Frames []CrashFrame `json:"frames"`
}

// HangRole is the part of a thread or goroutine in a hang.
type HangRole string

const (
	// HangDeadlocked means that the thread is one of those that wait for each other.
	HangDeadlocked HangRole = "Deadlocked"
	// HangBlocking means that the thread holds a lock for which another one waits.
	HangBlocking HangRole = "Blocking"
	// HangBlocked means that the thread waits for a lock, or until it can use a channel.
	HangBlocked HangRole = "Blocked"
	// HangBusy means that the thread runs, possibly in a loop.
	HangBusy HangRole = "Busy"
)

// ThreadPlace is the code location of a thread.
type ThreadPlace struct {
	// tid is the thread ID in the PID namespace of the thread.
	TID int64 `json:"tid"`

	CrashFrame `json:",inline"`
}

// CrashModule is a file that was mapped into the process.
type CrashModule struct {
	// path is the path in the file system of the process.
	Path string `json:"path"`
	// buildID is the GNU build ID of the file in hexadecimal.
	// +optional
	BuildID string `json:"buildID,omitempty"`
	// start is the address of the first mapping of the file, for example 0x55d0c8a3e000.
	Start string `json:"start"`
}
