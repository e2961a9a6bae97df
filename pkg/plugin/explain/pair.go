// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/crashlog"
)

// AlsoCrashed returns the words before the title of a core that does not explain its run's end.
func AlsoCrashed(core *v1alpha1.PodCrash) string {
	if core.Spec.Process.Entered {
		return "A probe, hook or exec also crashed"
	}
	return "A child process also crashed"
}

// noteOtherFailure is the step of Complete that describes the second failure of the run. exitLog is
// Evidence.ExitLog.
func (e *Explanation) noteOtherFailure(pair crash.Pair, exitLog crashlog.Log) {
	other := pair.Other(e.crash)
	if other == nil {
		return
	}
	e.pair = pair
	var what string
	switch gap := runWords(pair.Gap); {
	case other == pair.Core && pair.CoreLeads:
		what = "The probable cause is a crash " + gap + " before the kill"
	case other == pair.Core:
		what = AlsoCrashed(other) + ", " + gap + " before the exit"
	case pair.CoreLeads:
		what = "The kubelet killed the container " + gap + " after the crash"
	default:
		what = "The container failed " + gap + " after the crash, probably for another reason"
	}
	if pair.Earlier {
		what += " (earlier run)"
	}
	e.Notes = append(e.Notes, what+": "+Title(other))
	lines, _ := exitLog.Causes()
	for _, line := range lines {
		e.Notes = append(e.Notes, line.Label+": "+line.Text)
	}
	if IsCrashName(other.Namespace, other.Name) {
		e.Notes = append(e.Notes, "That failure has the record "+other.Name+".")
	}
}

// graceAdvice returns a sentence if the kubelet's SIGKILL has cut the core of the run, or "".
func (e *Explanation) graceAdvice() string {
	if !e.pair.KillCutCore() {
		return ""
	}
	return "The kill has truncated the core. For a whole one, raise terminationGracePeriodSeconds."
}
