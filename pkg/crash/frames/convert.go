// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package frames

import (
	"math"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/stacktrace"
	"example.io/coredump/pkg/util/safetext"
)

// MaxPath limits a path in a summary, in bytes. Longer paths lose their beginning, because the end
// is more useful.
const MaxPath = 256

// MaxName limits the name of a function, in bytes.
const MaxName = 160

// Convert converts frames to those of the API, with printable texts of limited length.
func Convert(frames []stacktrace.Frame) []v1alpha1.CrashFrame {
	all := make([]v1alpha1.CrashFrame, 0, len(frames))
	for _, f := range frames {
		c := v1alpha1.CrashFrame{
			Function: safetext.Line(f.Function, MaxName), File: safetext.Tail(f.File, MaxPath), Line: limitInt32(f.Line),
			Inlined: f.Inlined, Language: string(f.Language), Omitted: limitInt32(f.Omitted),
			Signal:   safetext.Line(f.Signal, MaxName),
			NoReturn: f.NoReturn && !f.Inlined, Role: v1alpha1.FrameRole(f.Role),
		}
		if f.Address != 0 {
			c.Address = Address(f.Address)
		}
		if f.Module != "" && !f.Inlined {
			c.Module = safetext.Tail(f.Module, MaxPath)
			c.Offset = Address(f.Offset)
		}
		if f.Function == "" { // needed to find the name later
			c.BuildID = f.BuildID
		}
		all = append(all, c)
	}
	return all
}

func limitInt32(n int) int32 { return int32(min(n, math.MaxInt32)) }

// Address formats an address or an offset.
func Address(a uint64) string { return "0x" + strconv.FormatUint(a, 16) }

// SetRoles marks the functions that helpers matches, and the libraries that own matches by path or
// file name. Both can be nil. Summaries contain the marks, so that all readers find the same cause.
func SetRoles(r *stacktrace.Report, helpers, own *regexp.Regexp) {
	for _, s := range slices.Concat(r.Stacks, r.Goroutines) {
		for i := range s.Frames {
			f := &s.Frames[i]
			f.Role = ""
			if helpers != nil && (helpers.MatchString(f.Function) || helpers.MatchString(withoutParameters(WithoutVariant(f.Function)))) {
				f.Role = string(v1alpha1.FrameHelper)
			} else if own != nil && f.Module != "" && (own.MatchString(f.Module) || own.MatchString(path.Base(f.Module))) {
				f.Role = string(v1alpha1.FrameOwn)
			}
		}
	}
}

// Complete names each frame without a function after its file, because a group needs a name
// that other versions of the program have too. It also removes the place of functions that Ruby
// implements in C, which is that of their caller.
func Complete(frames []stacktrace.Frame) []stacktrace.Frame {
	frames = slices.Clone(frames)
	for i := range frames {
		f := &frames[i]
		if f.Function == "" && f.File == "" {
			f.Function = "??" // see Unreadable
		} else if f.Function == "" {
			f.Function = FileFunction(f.File)
		}
		if f.Language != stacktrace.Ruby || i+1 == len(frames) || rubyBlock.MatchString(f.Function) {
			continue
		}
		if caller := &frames[i+1]; f.File == caller.File && f.Line == caller.Line && f.Function != caller.Function {
			f.File = ""
			f.Line = 0
		}
	}
	return frames
}

// FileFunction returns the name for an unknown function in a file, such as <parser/mod.rs>.
func FileFunction(file string) string {
	return "<" + path.Join(path.Base(path.Dir(file)), path.Base(file)) + ">"
}

// WithoutStack returns the frames of an error that has none.
func WithoutStack(err string) []stacktrace.Frame {
	return []stacktrace.Frame{{Function: "<" + err + ">"}}
}

// LacksStack reports whether frames only repeat the error of an exit, so that they show no
// function.
func LacksStack(frames []v1alpha1.CrashFrame) bool {
	return len(frames) == 1 && strings.HasPrefix(frames[0].Function, "<") && frames[0] == v1alpha1.CrashFrame{Function: frames[0].Function}
}
