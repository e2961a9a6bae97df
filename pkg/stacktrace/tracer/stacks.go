// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package tracer

import (
	"encoding/json"
	"slices"

	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/stacktrace/unwind"
)

const (
	// innermost and outermost limit the frames of a stack. The frames between are omitted.
	innermost, outermost = 256, 16
	// maxNativeFrames limits the frames of all threads and goroutines together.
	maxNativeFrames = 64 << 10
	// maxReportFrames limits the frames of all different stacks in a report.
	maxReportFrames = 8192
	// maxReportBytes limits their size as JSON. With the modules, a report must fit into 4 MiB.
	maxReportBytes = 3 << 20
	// maxHintBytes is the part of it that a hint can need.
	maxHintBytes = 256
	// maxIDs is the maximum length of stacktrace.Stack.IDs.
	maxIDs = 16
)

// nativeStack contains the frames of a thread or goroutine, without the names of functions.
type nativeStack struct {
	id     int64 // of the thread or goroutine
	state  string
	frames []unwind.Frame
	// omitted is the number of frames that are missing after the first innermost ones.
	omitted int
}

// collector finds the frames of threads and goroutines.
type collector struct {
	unwinder *unwind.Unwinder
	stacks   []nativeStack
	frames   int // in all stacks
}

// add adds the innermost and the outermost frames of a thread or goroutine, unless the earlier
// ones have reached a limit.
func (c *collector) add(id int64, state string, registers stacktrace.Registers) {
	if c.frames > maxNativeFrames {
		return
	}
	s := nativeStack{id: id, state: state}
	var last [outermost]unwind.Frame
	n := 0
	for f := range c.unwinder.Frames(registers) {
		n += f.Skipped
		if n < innermost {
			s.frames = append(s.frames, f)
		} else {
			last[n%outermost] = f
		}
		n++
	}
	if n == 0 {
		return // the unwinder has reached its limit
	}
	for i := max(innermost, n-outermost); i < n; i++ {
		s.frames = append(s.frames, last[i%outermost])
	}
	s.omitted = max(0, n-innermost-outermost)
	c.frames += len(s.frames)
	c.stacks = append(c.stacks, s)
}

// addStack adds a stack to others. If it equals one of them, from index first on, addStack only
// adds its ID to that one. It omits the stack if there are too many frames.
func addStack(all []stacktrace.Stack, s stacktrace.Stack, first int) []stacktrace.Stack {
	frames := len(s.Frames)
	for i := range all {
		other := &all[i]
		if i >= first && other.State == s.State && other.Wait == s.Wait && slices.Equal(other.Frames, s.Frames) {
			other.Count += s.Count
			other.IDs = append(other.IDs, s.IDs[:min(len(s.IDs), maxIDs-len(other.IDs))]...)
			return all
		}
		frames += len(other.Frames)
	}
	if frames > maxReportFrames {
		return all
	}
	return append(all, s)
}

// fit returns the first stacks that need at most a number of bytes as JSON, but at least one. left
// is the number of bytes that remain.
func fit(stacks []stacktrace.Stack, bytes int) (first []stacktrace.Stack, left int) {
	for i, s := range stacks {
		b, _ := json.Marshal(s) // never fails
		if bytes -= len(b); bytes < 0 && i > 0 {
			return stacks[:i], 0
		}
	}
	return stacks, bytes
}
