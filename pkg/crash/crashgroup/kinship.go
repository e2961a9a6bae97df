// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package crashgroup

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/cause"
	"example.io/coredump/pkg/crash/frames"
	"example.io/coredump/pkg/crash/signature"
)

// kinship says whether two groups have the same bug.
type kinship int

const (
	unrelated kinship = iota
	possible
	certain
)

// kinshipOf compares g with a group to which an earlier release assigns its crashes. That alone
// does not prove the same bug: a group such as "exit code 1" collects many.
func kinshipOf(g, old *v1alpha1.CrashGroup) kinship {
	released := old.Status.Rule < int32(frames.Second) || g.Status.Rule < int32(frames.Third)
	switch {
	case showsBug(g, old):
		return certain
	case old.Status.Rule >= int32(frames.Third): // later rules name their predecessors by aliases
		return unrelated
	case released && !isExit(old): // as release 5eb836a2 decides
		return certain
	case g.Status.Rule < int32(frames.Third): // it has a past of its own
		return unrelated
	}
	return kinshipByTime(g, old)
}

// canBeCorrected reports whether release 6252763b can have put exits into a group by mistake: for a
// handled error, an error after a stop signal, a failed hook, a guessed probe, or because it missed
// a class or a trace in the log.
func canBeCorrected(g *v1alpha1.CrashGroup) bool {
	unnamed := g.Status.Ending == "" || g.Status.Ending == v1alpha1.EndingKubelet
	return g.Status.Rule < int32(frames.Fourth) && (isUncaught(g) || isExit(g) && unnamed)
}

// kinshipAfterCorrection compares g with a group of canBeCorrected that has the former error of g.
func kinshipAfterCorrection(g, old *v1alpha1.CrashGroup) kinship {
	hasOwnPast := g.Status.Rule < int32(frames.Fourth)
	if hasOwnPast || !old.Status.FirstTime.Before(&g.Status.FirstTime) {
		return unrelated
	}
	return kinshipByTime(g, old)
}

// kinshipByTime compares g with a group that can contain its earlier crashes.
func kinshipByTime(g, old *v1alpha1.CrashGroup) kinship {
	switch {
	case whyEnded(&old.Status, g.Status.FirstTime.Time) != "":
		return unrelated
	case takesOver(&g.Status, &old.Status):
		return certain
	}
	return possible
}

// showsBug reports whether the typical crash of the old group has the bug of g.
func showsBug(g, old *v1alpha1.CrashGroup) bool {
	stack := cause.Blame{Stack: frames.Current.Classify(g.Status.Frames)}.User()
	other := cause.Blame{Stack: frames.Current.Classify(old.Status.Frames)}.User()
	upgrade := old.Status.Rule < min(g.Status.Rule, int32(frames.Third)) // later rules blame the same frames
	switch {
	case signature.Alias(old) != "", stack.Contains(frames.Claimed):
		return true
	case len(stack) == 0 || len(other) == 0:
		return false
	case !upgrade && stack[0].Is(frames.Script) && !isExit(old) && !other.Contains(frames.Script):
		return true // a log explains the core
	case isExit(g) && g.Status.Reason != old.Status.Reason: // the old type covers several new ones
		return false
	case isRefined(g) && !isUncaught(g): // so does an exit code
		return false
	case upgrade && other[0].Dependency != "": // each caller of a dependency is a bug
		return stack[0].Name() == other[0].Name()
	}
	return slices.Contains(other.CallNames(), stack[:1].CallNames()[0])
}

// takesOver reports whether a group began when the old one stopped, in a version that had crashed
// in the old one for a day. Then the nodes have changed, and the program has not.
func takesOver(s, old *v1alpha1.CrashGroupStatus) bool {
	ranBefore := func(v v1alpha1.CrashVersion) bool {
		return hasVersion(s, &v) && s.FirstTime.Sub(v.FirstTime.Time) >= day
	}
	return s.FirstTime.Sub(old.LastTime.Time).Abs() < day && slices.ContainsFunc(old.Versions, ranBefore)
}

// dependsOn reports whether only the past of another group keeps g from being new.
func dependsOn(g, old *Group) bool {
	s := &g.Status
	return old.Status.FirstTime.Before(&s.FirstTime) && s.LastTime.Sub(s.FirstTime.Time) < IntroducedFor
}
