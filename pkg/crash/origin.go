// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crash

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/text"
)

// Origin is the place in a core that the title of its crash or its hang names.
type Origin struct {
	// Thread is the ID of the thread. If Goroutine is not 0, the frames belong to that goroutine.
	Thread, Goroutine int64
	// Frames begin with the function that has the bug. They are empty if no function is to blame,
	// or if only an interpreter knows it.
	Frames []v1alpha1.CrashFrame
}

// OriginOf returns the origin of a crash or a snapshot. s can be nil.
func OriginOf(s *v1alpha1.CrashSummary) Origin {
	if s == nil {
		return Origin{}
	}
	c := cause.Of(s)
	if o, found := hangOrigin(c); found {
		return o
	}
	o := Origin{Thread: s.TID}
	if c.Stack.Contains(frames.GoDeadlock) {
		o.Goroutine = cause.MainGoroutine
	}
	if extension := c.Extension(); extension != nil {
		o.Frames = extension.Plain()
	} else {
		o.Frames = nativeFrames(c.Cause())
	}
	return o
}

// hangOrigin returns the origin of a snapshot with a hang.
func hangOrigin(c cause.Crash) (o Origin, found bool) {
	if !cause.IsSnapshot(c.CrashSummary) {
		return o, false
	}
	first := v1alpha1.ThreadStack{ThreadIDs: []int64{c.TID}, Frames: c.Frames}
	for _, t := range slices.Concat([]v1alpha1.ThreadStack{first}, c.Stacks) {
		user := cause.Find(c.Rule.Classify(t.Frames), true).User()
		if len(t.ThreadIDs) == 0 || !text.TitleNames(cause.HangTitle(c.CrashSummary), user) {
			continue
		}
		o = Origin{Thread: t.ThreadIDs[0], Frames: nativeFrames(user)}
		if t.State != "" {
			o.Thread = c.TID
			o.Goroutine = t.ThreadIDs[0]
		}
		return o, true
	}
	return o, false
}

// nativeFrames returns the frames from the function of the program on, or nil if that is a script.
func nativeFrames(blamed frames.Stack) []v1alpha1.CrashFrame {
	own := cause.WithoutLibraryCall(blamed)
	if own.Index(frames.Script) == 0 {
		return nil
	}
	return own.Plain()
}
