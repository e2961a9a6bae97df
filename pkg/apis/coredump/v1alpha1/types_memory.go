// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package v1alpha1

const (
	// MaxMemorySamples is the maximum number of samples of a run of a container.
	MaxMemorySamples = 32
	// MaxHeapFunctions is the maximum number of functions of a heap profile.
	MaxHeapFunctions = 5
	// MaxHeapVariables is the maximum number of variables of Python, or of fields of Java.
	MaxHeapVariables = 3
	// MaxHeapThreads is the maximum number of threads of a heap profile, and MaxHeapFrames that of
	// the frames of each.
	MaxHeapThreads, MaxHeapFrames = 3, 3
)

// OtherLanguage is the language of a HeapProfile that has only the sizes of the processes.
const OtherLanguage = "other"

// MemoryUsage describes the memory of a container before its exit.
type MemoryUsage struct {
	// samples are up to 32 measurements, oldest first. They cover the run of the container, or the
	// time since the start of the node handler. Their intervals differ.
	// +listType=atomic
	Samples []MemorySample `json:"samples"`
	// heap is the last heap profile of a Go program that was killed for lack of memory. It is read
	// when the container uses 75 % and 90 % of its limit.
	// +optional
	Heap *HeapProfile `json:"heap,omitempty"`
	// otherHeap is like heap, for Java, Node.js and Python. At most one of the two is set. An
	// OutOfMemoryError of Java can also have it.
	// +optional
	OtherHeap *HeapProfile `json:"otherHeap,omitempty"`
	// earlierHeap is the first reading since the memory last fell, if heap or otherHeap is a later
	// one. Their difference shows what has grown.
	// +optional
	EarlierHeap *HeapProfile `json:"earlierHeap,omitempty"`
}

// MemorySample is a measurement of the cgroup of a container. It does not count the page cache,
// which the kernel can free, or the memory of the kernel.
type MemorySample struct {
	// millisecondsBeforeExit is the time from the measurement to the container's exit.
	MillisecondsBeforeExit int64 `json:"millisecondsBeforeExit"`
	// anonymous is the size of heaps and stacks in bytes.
	Anonymous int64 `json:"anonymous"`
	// shared is the size of shared memory and of files in tmpfs in bytes, such as those in /dev/shm
	// and in an emptyDir with the medium Memory.
	// +optional
	Shared int64 `json:"shared,omitempty"`
}

// HeapProfile describes the heap of a process. For Go, it lists the functions that have allocated
// the memory that is still in use. The Go runtime estimates their sizes from samples.
type HeapProfile struct {
	// millisecondsBeforeExit is the time from the reading to the container's exit. It is 0 in a
	// snapshot.
	MillisecondsBeforeExit int64 `json:"millisecondsBeforeExit"`
	// language is go, java, javascript, python or other. More can be added. Older records lack it,
	// and describe Go.
	// +optional
	Language string `json:"language,omitempty"`
	// unsupportedRuntime names the version of the program's runtime, such as "Go 1.19", if the node
	// cannot read its heap. The language is then other.
	// +optional
	UnsupportedRuntime string `json:"unsupportedRuntime,omitempty"`
	// limit is the size in bytes to which the runtime lets its heap grow: MaxHeapSize of Java,
	// --max-old-space-size of Node.js, or GOMEMLIMIT. It is 0 if it is unknown.
	// +optional
	Limit int64 `json:"limit,omitempty"`
	// processBytes is the size of the heap and the stacks of the process. Older records lack it.
	// +optional
	ProcessBytes int64 `json:"processBytes,omitempty"`
	// otherProcesses is the number of further processes in the container. Snapshots and older
	// records lack it.
	// +optional
	OtherProcesses int32 `json:"otherProcesses,omitempty"`
	// otherProcessBytes is an estimate of the heaps and the stacks of those processes together.
	// +optional
	OtherProcessBytes int64 `json:"otherProcessBytes,omitempty"`
	// java describes the size of the heap of a JVM. It is absent if that is unknown, as with ZGC.
	// +optional
	Java *JavaHeap `json:"java,omitempty"`
	// threads are up to 3 threads of a Python program that did not wait for work. They are read
	// while the process runs, and do not affect the signature or the group.
	// +optional
	// +listType=atomic
	Threads []HeapThread `json:"threads,omitempty"`
	// goroutines are up to 5 functions in which many goroutines wait, largest first. Their bytes
	// are the size of the stacks, which the profile does not contain.
	// +optional
	// +listType=atomic
	Goroutines []HeapFunction `json:"goroutines,omitempty"`
	// python describes the variables of a Python program.
	// +optional
	Python *PythonHeap `json:"python,omitempty"`
	// javaDump describes the objects in a heap dump of Java. Only the records of that dump have it,
	// and only after its upload. It is absent if the node has not searched the dump.
	// +optional
	JavaDump *JavaDump `json:"javaDump,omitempty"`
	// disabled is true if a Go program records no profile. The linker turns it off unless the
	// program can read it, for example because it imports net/http/pprof.
	// +optional
	Disabled bool `json:"disabled,omitempty"`
	// bytes is the memory of all functions.
	// +optional
	Bytes int64 `json:"bytes,omitempty"`
	// functions are up to 5 functions with the most memory, largest first.
	// +optional
	// +listType=atomic
	Functions []HeapFunction `json:"functions,omitempty"`
}

// HeapFunction is a function in a heap profile.
type HeapFunction struct {
	// function is the name of the function, with the path of its package.
	Function string `json:"function"`
	// file is the path of the source file.
	// +optional
	File string `json:"file,omitempty"`
	// line is the line in the source file.
	// +optional
	Line int32 `json:"line,omitempty"`
	// dependency is the module that the function has called, if that has allocated the memory.
	// +optional
	Dependency string `json:"dependency,omitempty"`
	// bytes is the memory that the function has allocated and that is still in use.
	Bytes int64 `json:"bytes"`
	// count is an estimate of the number of goroutines. Only the list goroutines has it.
	// +optional
	Count int64 `json:"count,omitempty"`
}

// JavaHeap is the size of the heap of a JVM, including its garbage.
type JavaHeap struct {
	// committedBytes is the size that the JVM has chosen for its heap so far.
	CommittedBytes int64 `json:"committedBytes"`
	// residentBytes is an estimate of the part that the JVM has used, and that therefore needs
	// memory.
	ResidentBytes int64 `json:"residentBytes"`
}

// HeapThread is what a thread ran while the heap was read.
type HeapThread struct {
	// frames are up to 3 functions of the program, innermost first, without library functions.
	// +listType=atomic
	Frames []CrashFrame `json:"frames"`
}

// CrashMemory describes the memory of a container before a crash by a signal.
type CrashMemory struct {
	// limit is the memory limit of the container in bytes, or 0 if it has none.
	// +optional
	Limit int64 `json:"limit,omitempty"`
	// samples are like an exit's samples. Their times refer to the crash.
	// +listType=atomic
	Samples []MemorySample `json:"samples"`
}

// PythonHeap lists the variables that hold the memory of a Python process. It contains the names of
// variables and types, but no keys or values.
type PythonHeap struct {
	// processBytes is the size of the heap and the stacks of the process.
	ProcessBytes int64 `json:"processBytes"`
	// variables are up to 3 variables that hold much of that memory, largest first.
	// +optional
	// +listType=atomic
	Variables []HeapVariable `json:"variables,omitempty"`
	// incomplete is true if the search stopped at its limit.
	// +optional
	Incomplete bool `json:"incomplete,omitempty"`
}

// JavaDump lists the fields that hold the memory in a heap dump of Java. It contains the names of
// classes, methods and fields, but no keys or values.
type JavaDump struct {
	// objectBytes is an estimate of the size that all objects had in the heap. It is 0 if the
	// search gave up before it had read them.
	ObjectBytes int64 `json:"objectBytes"`
	// variables are up to 3 holders of at least a tenth of the objects, largest first. No object
	// counts for two of them.
	// +optional
	// +listType=atomic
	Variables []HeapVariable `json:"variables,omitempty"`
	// outOfMemory is true if the JVM wrote the dump for an OutOfMemoryError, and not on request.
	// +optional
	OutOfMemory bool `json:"outOfMemory,omitempty"`
	// incomplete is true if the search gave up, so that holders can be missing or larger.
	// +optional
	Incomplete bool `json:"incomplete,omitempty"`
}

// HeapVariable is a variable of a Python program, or a field of a Java program.
type HeapVariable struct {
	// name is the path from a module or a running function to the variable, such as
	// app.Cache.items. In Java, it begins at a static field, another root or a class, as in
	// Shop.ORDERS.queue.
	Name string `json:"name"`
	// type is the type of its value, such as dict.
	Type string `json:"type"`
	// entries is the length of the value, if that is a collection such as a list.
	// +optional
	Entries int64 `json:"entries,omitempty"`
	// entryType is the type of the entries, if it is known.
	// +optional
	EntryType string `json:"entryType,omitempty"`
	// bytes is an estimate of the memory that the variable holds.
	Bytes int64 `json:"bytes"`
}
