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
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/stacktrace"
)

// Up to Go 1.26, the name of a closure contains the callers into which the compiler has inlined its
// function. So main.main.newWorker.func7 becomes main.newWorker.func1 with Go 1.27.

// closureNumbers matches the end of the name of a closure in Go. A closure within another one has
// only a number, and the body of a range-over-func loop has "-range". Frame.SplitName does not fit
// here: it cuts at the first closure, which can be a caller, and omits the callers of methods.
var closureNumbers = regexp.MustCompile(`(\.(func|gowrap|deferwrap)?\d+(-range\d+)*)+$`)

// closure is a group with a bug in a closure of Go.
type closure struct {
	*v1alpha1.CrashGroup
	index int
	// function is the name of the enclosing function, with a leading dot and no package.
	function string
}

// formerClosures maps the index of a group to the groups that have its closure under the name from
// before Go 1.27. The number of a closure changes too, so several groups can match such a name.
// Only the group that crashed first inherits from it. Groups of crashes during a stop never do.
func formerClosures(groups []*v1alpha1.CrashGroup) map[int][]int {
	var closures []closure
	for i, g := range groups {
		if len(g.Status.Frames) == 0 || g.Status.Frames[0].Language != string(stacktrace.Go) || g.Status.DuringStop {
			continue
		}
		_, name := frames.SplitPackage(g.Status.Frames[0].Function)
		if numbers := closureNumbers.FindString(name); numbers != "" {
			closures = append(closures, closure{g, i, "." + strings.TrimSuffix(name, numbers)})
		}
	}
	slices.SortFunc(closures, func(a, b closure) int {
		return cmp.Or(a.Status.FirstTime.Compare(b.Status.FirstTime.Time), strings.Compare(a.Name, b.Name))
	})
	former := map[int][]int{}
	for _, old := range closures {
		if i := slices.IndexFunc(closures, old.canBecome); i >= 0 {
			heir := closures[i].index
			former[heir] = append(former[heir], old.index)
		}
	}
	return former
}

// canBecome reports whether other can be c after the rename: it has the same error and file, and
// the name of c without the callers.
func (c closure) canBecome(other closure) bool {
	callers, found := strings.CutSuffix(c.function, other.function)
	isReceiver := strings.HasSuffix(callers, ")")
	return found && callers != "" && !isReceiver && alike(c.CrashGroup, other.CrashGroup) &&
		c.Status.Reason == other.Status.Reason &&
		path.Base(c.Status.Frames[0].File) == path.Base(other.Status.Frames[0].File)
}
