// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"path"
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
)

// Up to Go 1.26, the name of a closure contains the callers into which the compiler has inlined its
// function. So main.main.newWorker.func7 becomes main.newWorker.func1 with Go 1.27.

// closureNumbers matches the end of the name of a closure in Go. A closure within another one has
// only a number, and the body of a range-over-func loop has "-range". Frame.SplitName does not fit
// here: it cuts at the first closure, which can be a caller, and omits the callers of methods.
var closureNumbers = regexp.MustCompile(`((\.|\.func|\.gowrap|\.deferwrap|-range)\d+)+$`)

// closure is a group with a bug in a closure of Go.
type closure struct {
	*v1alpha1.CrashGroup
	index int
	frame *v1alpha1.CrashFrame
	// pkg and function name the enclosing function. function begins with a dot.
	pkg, function string
}

// formerClosures maps the index of a group to the groups that have its closure under the name from
// before Go 1.27. The number of a closure changes too, so several groups can match such a name.
// Only one inherits from it: the group with the same line, or else the one that crashed first.
// Groups of crashes during a stop never do.
func formerClosures(groups []*v1alpha1.CrashGroup) map[int][]int {
	var closures []closure
	for i, g := range groups {
		s := &g.Status
		if len(s.Frames) == 0 || s.Frames[0].Language != string(stacktrace.Go) || s.DuringStop {
			continue
		}
		pkg, name := frames.SplitPackage(s.Frames[0].Function)
		if numbers := closureNumbers.FindString(name); numbers != "" {
			closures = append(closures, closure{g, i, &s.Frames[0], pkg, "." + strings.TrimSuffix(name, numbers)})
		}
	}
	slices.SortFunc(closures, func(a, b closure) int {
		return cmp.Or(a.Status.FirstTime.Compare(b.Status.FirstTime.Time), strings.Compare(a.Name, b.Name))
	})
	former := map[int][]int{}
	for _, old := range closures {
		i := slices.IndexFunc(closures, func(c closure) bool { return c.frame.Line == old.frame.Line && old.canBecome(c) })
		if i < 0 {
			i = slices.IndexFunc(closures, old.canBecome)
		}
		if i >= 0 {
			heir := closures[i].index
			former[heir] = append(former[heir], old.index)
		}
	}
	return former
}

// canBecome reports whether other can be c after the rename: it has the same error and file, and
// the name of c without the callers. A receiver without a pointer looks like a caller, but a build
// that has both names has renamed nothing.
func (c closure) canBecome(other closure) bool {
	callers, found := strings.CutSuffix(c.function, other.function)
	isReceiver := strings.HasSuffix(callers, ")")
	inBoth := func(v v1alpha1.CrashVersion) bool {
		return slices.ContainsFunc(other.Status.Versions, func(o v1alpha1.CrashVersion) bool {
			return crashversion.IDOf(&o) == crashversion.IDOf(&v)
		})
	}
	return found && callers != "" && !isReceiver && alike(c.CrashGroup, other.CrashGroup) &&
		c.Status.Reason == other.Status.Reason && other.isIn(c.frame.File) && !slices.ContainsFunc(c.Status.Versions, inBoth)
}

// isIn reports whether a path is the closure's source file, also in another build directory. The
// former name has the package of the caller, so only the directory separates two packages.
func (c closure) isIn(file string) bool {
	samePackage := c.pkg == "main" || path.Base(path.Dir(file)) == path.Base(path.Dir(c.frame.File))
	return samePackage && path.Base(file) == path.Base(c.frame.File)
}
