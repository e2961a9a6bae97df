// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"cmp"
	"path"
	"strconv"
	"strings"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/crash/frames"
)

// Containers that end without a core are recorded only since an administrator has enabled that. The
// time before it is no evidence that a version lacked such a bug.

func isExit(g *v1alpha1.CrashGroup) bool { return crash.GroupExitKind(g) != "" }

func isUncaught(g *v1alpha1.CrashGroup) bool { return crash.GroupExitKind(g) == v1alpha1.ErrorUncaught }

// IsPlainExit reports whether the containers of a group ended without a stack, a signal or an OOM
// kill. Such an exit alone does not suggest a bug.
func IsPlainExit(g *v1alpha1.CrashGroup) bool {
	code, _ := strconv.Atoi(strings.TrimSpace(strings.TrimPrefix(g.Status.Reason, cause.ExitCode)))
	signaled := crash.IsSignal(int32(code)) && g.Status.Ending == ""
	hasStack := len(g.Status.Frames) > 0 && !frames.LacksStack(g.Status.Frames)
	return crash.GroupExitKind(g) == v1alpha1.ErrorExit && !signaled && !hasStack
}

// CanBeOutage reports whether a group looks like the outage of something else: a few incidents of
// plain exits, which began after their version had started well. The group must have a version.
func CanBeOutage(g *v1alpha1.CrashGroup) bool {
	const fewIncidents = 3
	first := &g.Status.Versions[0]
	late := first.FirstTime.Sub(crashversion.Began(first)) > crashversion.StartPeriod
	return late && g.Status.Incidents <= fewIncidents && IsPlainExit(g)
}

// isRefined reports whether a group depends on a fact that release 5eb836a2 did not record.
func isRefined(g *v1alpha1.CrashGroup) bool {
	return g.Status.Ending != "" || g.Status.ErrorClass != ""
}

// variants returns the indexes of the groups that share their past with g. A known exception is no
// new bug with another class, and neither is a failing probe when the kubelet omits its Events.
func variants(g *v1alpha1.CrashGroup, all []*v1alpha1.CrashGroup) (found []int) {
	if !isRefined(g) {
		return nil
	}
	s := &g.Status
	for i, other := range all {
		o := &other.Status
		if !alike(g, other) || len(s.Frames) == 0 || len(o.Frames) == 0 {
			continue
		}
		differs := s.ErrorClass != o.ErrorClass || s.Ending != o.Ending
		sameError := isUncaught(g) && s.Reason == o.Reason && differs && sameFunction(&s.Frames[0], &o.Frames[0])
		sameProbe := s.Ending == v1alpha1.EndingKubelet && o.Ending.ByProbe() && !isUncaught(g) && !isUncaught(other)
		if sameError || sameProbe {
			found = append(found, i)
		}
	}
	return found
}

func sameFunction(a, b *v1alpha1.CrashFrame) bool {
	return a.Function == b.Function && path.Base(a.File) == path.Base(b.File)
}

// recordedSince returns the time since which the node of a crash has recorded exits, or nil if it
// is unknown or cannot be right.
func recordedSince(c *v1alpha1.PodCrash) *metav1.Time {
	if e := c.Spec.Process.Exit; e != nil && e.RecordedSince != nil && e.RecordedSince.After(firstCrash) {
		return &metav1.Time{Time: e.RecordedSince.UTC().Truncate(time.Second)}
	}
	return nil
}

// earliest returns the earlier of two times that can be nil.
func earliest(a, b *metav1.Time) *metav1.Time {
	if b.Before(a) {
		return b
	}
	return cmp.Or(a, b)
}

// exitsRecordedSince returns the earliest time at which exits are known to have been recorded, or
// nil if no group has any. All nodes have the same setting, but new nodes know only their own
// start.
func exitsRecordedSince(groups []*v1alpha1.CrashGroup) (since *metav1.Time) {
	for _, g := range groups {
		if isExit(g) {
			since = earliest(since, earliest(g.Status.ExitsRecordedSince, new(g.Status.FirstTime)))
		}
	}
	return since
}

// predatesRecords reports whether the bug of a group can be older than its first record: that is
// from the first day on which exits were recorded, and from a version that ran before.
func predatesRecords(g *v1alpha1.CrashGroup) bool {
	s := &g.Status
	since := s.ExitsRecordedSince
	return since != nil && s.FirstTime.Sub(since.Time) < day && len(s.Versions) > 0 &&
		crashversion.Began(&s.Versions[0]).Before(since.Time)
}
