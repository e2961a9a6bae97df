// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package publish describes the crashes of a node. A Crash contains everything that is known about
// one: from the kernel and /proc, from Kubernetes, and from its stack traces. Load reads it from an
// entry of the spool, also while the core is still being captured. The records in the store, the
// Events, the metrics and the logs are made from it, by the packages below this one:
//
//	reporting    creates the Events, metrics and log lines
//	crashrecord  stores the record of the crash, also if there is no dump
//	pace         decides when a crash loop gets its next record
//	modules      stores the executable and the libraries
package publish

import (
	"errors"
	"io/fs"
	"strconv"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/capture/podcopy"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/logtrace"
	"example.io/coredump/pkg/storage"
)

// Crash describes the crash of a process. The process controls some of the texts, so they may be
// long and contain any characters.
type Crash struct {
	// Entry is the name of the entry in the spool.
	Entry string
	Meta  *spool.Meta
	// Outcome is nil while the core is being captured.
	Outcome *spool.Outcome
	// Container is the identity of the process. It is empty until Identify sets it, and
	// that of Unidentified if the process cannot be identified.
	Container identity.Container
	// ClusterUID is the UID of the cluster, or "" if it is unknown.
	ClusterUID string
	// Trace contains the stack traces, or is nil if they are unknown.
	Trace *stacktrace.Report
	// Exit is set if a container has failed without a core. Meta then only has the time, and Entry
	// does not exist.
	Exit *exits.Exit
	// File is the record of a core file, or nil. Entry is then its ID, and does not exist.
	File *v1alpha1.CoreDump
	// Verdict is the verdict about Exit.
	Verdict podexit.Verdict
	// LogTrace is the fatal trace in the log of the container, or nil.
	LogTrace *logtrace.Trace
	// Memory is that of the container before a crash with a full heap, or nil.
	Memory *v1alpha1.CrashMemory
	// Heap is the result of the search in a heap dump of Java, or nil.
	Heap *v1alpha1.HeapProfile
	// Log is the end of the log of an Exit, at most v1alpha1.MaxLogBytes. Words are its lines that
	// say why. Both can contain secrets, so only the stored log may contain their texts.
	Log   []byte
	Words lastwords.Words
	// Echo is true if the process only repeated the signal of its child.
	Echo bool
	// LastSnapshot is that of the run of the container that has ended with Exit, or zero.
	LastSnapshot exits.Snapshot
	// Copy is the result of the copy that the pod requests, or nil if there was no attempt.
	Copy *podcopy.Result

	// began is the result of spool.Entry.Began, or zero.
	began time.Time
}

// Load reads a crash from its entry, except for Container and ClusterUID. It returns an error that
// wraps spool.ErrRecord if the entry is damaged.
func Load(e *spool.Entry) (*Crash, error) {
	c, err := LoadOutline(e)
	if err == nil {
		c.LoadRest(e)
	}
	return c, err
}

// LoadOutline is like Load, but only reads Meta and Outcome, which are small.
func LoadOutline(e *spool.Entry) (*Crash, error) {
	meta, err := e.Meta()
	if err != nil {
		return nil, err
	}
	outcome, err := e.Outcome()
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	return &Crash{Entry: e.Name(), Meta: meta, Outcome: outcome, began: e.Began()}, nil
}

// LoadRest reads what LoadOutline omits.
func (c *Crash) LoadRest(e *spool.Entry) {
	c.Trace = LoadStacks(e)
	c.LogTrace = load[logtrace.Trace](e, LogTraceFile)
	c.Memory = load[v1alpha1.CrashMemory](e, memoryFile)
	c.Heap = load[v1alpha1.HeapProfile](e, heapFile)
	c.Echo = e.Has(spool.EchoFile)
	if data, err := e.ReadFile(spool.CopyFile, podcopy.MaxResult); err == nil {
		if result, err := podcopy.DecodeResult(data); err == nil {
			c.Copy = &result
		}
	}
}

// Unidentified returns the identity of a process if its pod is unknown, or must not see its memory.
// Its records are stored apart, for administrators only.
func Unidentified(node identity.Node, reason identity.Reason) identity.Container {
	return identity.Container{
		Namespace: storage.UnknownNamespace, Pod: node.NodeName, Container: storage.UnknownContainer, Node: node, Unidentified: reason,
	}
}

// ID returns the ID of the crash, which identifies the process. The dump has the same ID.
func (c *Crash) ID() string {
	if c.File != nil {
		return c.Entry
	}
	if c.Exit != nil {
		return storage.NewID(c.Time(), c.Exit.Key())
	}
	m := c.Meta
	if f := m.Collected; f != nil {
		return storage.NewID(c.Time(), f.PodUID, f.Volume, f.Version)
	}
	process := []string{m.BootID, strconv.FormatInt(m.HostPID, 10), strconv.FormatUint(m.StartTime, 10)}
	if m.Original {
		process = append(process, "snapshot")
	}
	return storage.NewID(c.Time(), process...)
}

// Time returns the time of the crash.
func (c *Crash) Time() time.Time { return time.Unix(0, c.Meta.CrashTime).UTC() }

// ExactTime is like Time, which is a whole second in mode pipe, but adds a known fraction.
func (c *Crash) ExactTime() time.Time {
	if delay := c.began.Sub(c.Time()); 0 < delay && delay < 2*time.Second {
		return c.began
	}
	return c.Time()
}

// Name returns the name of the CoreDump and the PodCrash, or "" if the pod is unknown.
func (c *Crash) Name() string {
	if !c.Container.Verified {
		return ""
	}
	return storage.Key{Namespace: c.Container.Namespace, Pod: c.Container.Pod, Container: c.Container.Container, ID: c.ID()}.Name()
}

// SignalName returns the name of the signal, such as SIGSEGV, or "" if the kernel did not report
// it.
func (c *Crash) SignalName() string { return corefile.SignalName(int(c.Meta.Signal)) }

// Calls describes the function that caused the crash, and its callers, with n functions in total.
// It returns "" if the function is unknown.
func (c *Crash) Calls(n int) string { return crash.FormatCause(c.Trace, n) }

// Suppressed returns the reason why there is no core, or "" if there is one, or may be one later.
func (c *Crash) Suppressed() spool.Reason {
	if c.Outcome == nil {
		return ""
	}
	return c.Outcome.Suppressed
}

// WhySuppressed describes Suppressed for users, like spool.Reason.Text.
func (c *Crash) WhySuppressed() string {
	if c.MayBeDeathTest() {
		return c.Suppressed().DeathTestText()
	}
	return c.Suppressed().Text()
}
