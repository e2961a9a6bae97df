// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"slices"
	"time"

	"k8s.io/utils/lru"

	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/stacktrace"
)

const (
	// echoTime is the time from the end of a child within which its parent must repeat the signal.
	// PyInstaller first removes its temporary files.
	echoTime = 10 * time.Second
	// maxParents limits the parents of crashed processes that are remembered.
	maxParents = 4096
)

// echoes recognizes launchers, such as npm, that end with the signal of their child, so that their
// own parent sees it. It is safe for concurrent use.
type echoes struct {
	// children contains a time.Time for each echoKey: the end of the capture of the child, or zero
	// until then.
	children *lru.Cache
}

// echoKey identifies a process, and the signal that ended one of its children.
type echoKey struct {
	parent spool.ProcessID
	signal int32
}

// add remembers the crash of a child. ended is zero while its dump is being captured.
func (e echoes) add(child *spool.Meta, signal int32, ended time.Time) {
	if child.Verified && child.Parent.StartTime != 0 && signal != 0 {
		e.children.Add(echoKey{child.Parent, signal}, ended)
	}
}

// isEcho reports whether a process sent itself the signal that has just ended its child.
func (e echoes) isEcho(m *spool.Meta, r *stacktrace.Report) bool {
	value, _ := e.children.Get(echoKey{spool.ProcessID{HostPID: m.HostPID, StartTime: m.StartTime}, r.Crash.Signal})
	ended, found := value.(time.Time)
	return found && m.Verified && (ended.IsZero() || time.Since(ended) < echoTime) && raised(r)
}

// raised reports whether the stack proves that the process called kill or raise, and neither abort
// nor the handler of a fault did so.
func raised(r *stacktrace.Report) bool {
	if r.Crash.Fault || r.Crash.Foreign || len(r.Stacks) == 0 {
		return false
	}
	frames := r.Stacks[0].Frames
	sends := func(f stacktrace.Frame) bool { return stacktrace.SendsSignal(f.Function) }
	fails := func(f stacktrace.Frame) bool {
		return stacktrace.IsAbort(f.Function) || f.Function == stacktrace.SignalFrame
	}
	const inner = 4 // raise calls up to two functions, and the next frame could be abort
	return len(frames) >= inner && slices.ContainsFunc(frames[:inner], sends) && !slices.ContainsFunc(frames, fails)
}
