// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package explain

import (
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/table"
	"example.io/coredump/pkg/crash/text"
)

// AlsoCrashed returns the words before the title of a core that does not explain its run's end.
func AlsoCrashed(core *v1alpha1.PodCrash) string {
	if core.Spec.Process.Entered {
		return "A " + Entered(core, "also crashed")
	}
	return "A child process also crashed"
}

// Entered describes the process of a record with the field entered, as in "probe, hook or exec
// keeps crashing (redis-cli)". The result has no article, so that it can follow "A" or "a".
func Entered(c *v1alpha1.PodCrash, verb string) string {
	words := "probe, hook or exec " + verb
	if program := table.Executable(c.Spec.Process); program != "" {
		return words + " (" + program + ")"
	}
	return words
}

// enteredNote returns a sentence if each of the records is a crash of a probe, hook or exec, and
// otherwise "". They must be of one group. A record that does not count has text.Remark instead.
func enteredNote(crashes ...v1alpha1.PodCrash) string {
	isOther := func(c v1alpha1.PodCrash) bool { return !c.Spec.Process.Entered || !c.Spec.Process.HasGroup() }
	if len(crashes) == 0 || slices.ContainsFunc(crashes, isOther) {
		return ""
	}
	return "A " + Entered(&crashes[0], "has crashed") + "."
}

// TitleAfter returns the title of a run that has had a crash after a failed probe, which can be "".
func TitleAfter(probe v1alpha1.Ending, title string) string {
	return text.Then(text.Ending(probe), title)
}

// NameRun replaces the title of a core by that of its run, after Complete. They differ if the core
// has followed a failed probe.
func (e *Explanation) NameRun() {
	e.Title = TitleAfter(e.probeBefore, e.Title)
	e.Heading = TitleAfter(e.probeBefore, e.Heading)
}

// graceAdvice returns a sentence if the kubelet's SIGKILL has cut the core of the run, or "".
func (e *Explanation) graceAdvice() string {
	if !e.pair.KillCutCore() {
		return ""
	}
	return "The kill has truncated the core. For a whole one, raise terminationGracePeriodSeconds."
}
