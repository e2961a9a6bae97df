// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package corpus

import (
	"regexp"
	"slices"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
)

// The grades in a table.
const (
	right = "right"
	// unnamed is the grade for a function that has no name in the program. It never counts as
	// right.
	unnamed = "-"
	// caller is the grade for the right function, if it only follows the one that is blamed.
	caller = "CALLER"
	// none is the grade for a sentence that blames no function by name.
	none  = "NONE"
	wrong = "WRONG"
	// missing is the grade for a crash without a record.
	missing = "MISSING"
	merged  = "MERGED"
	split   = "SPLIT"
)

// ranks contains the grades of errors and functions, the best one first.
var ranks = []string{right, unnamed, caller, none, wrong, missing}

// blamesName matches a sentence with a name after "in", instead of an offset such as rg+0x4fe72.
var blamesName = regexp.MustCompile(` in [^ +]+( |,|$)`)

// Result is a crash of a scenario.
type Result struct {
	// Crash has the labels ScenarioLabel and CauseLabel.
	Crash v1alpha1.PodCrash
	// Lines explain the crash to a reader. Only the first one, its sentence, is graded. There are
	// none if the crash has no record.
	Lines []string
}

// Missing reports whether the crash has no record.
func (r Result) Missing() bool { return len(r.Lines) == 0 }

// Grade returns a row for each cause that has a result, with the worst grades of its results.
func (e *Expected) Grade(results []Result) (table Table) {
	for _, s := range e.Scenarios {
		for _, c := range s.Causes {
			var own, others []Result
			for _, r := range results {
				switch labels := r.Crash.Labels; {
				case labels[ScenarioLabel] == s.Name && labels[CauseLabel] == c.Name:
					own = append(own, r)
				case program(labels[ScenarioLabel]) == program(s.Name) && labels[CauseLabel] != c.Name && !r.Missing():
					others = append(others, r)
				}
			}
			if own != nil {
				table = append(table, e.row(s, c, own, others))
			}
		}
	}
	return table
}

// program returns the part of the name of a scenario that all scenarios of its program share.
func program(scenario string) string {
	name, _, _ := strings.Cut(scenario, "-")
	return name
}

func (e *Expected) row(s Scenario, c Cause, own, others []Result) Row {
	if slices.ContainsFunc(own, Result.Missing) {
		return Row{Scenario: s.Name, Cause: c.Name, Error: missing, Function: missing, Group: missing, Sentence: "no record"}
	}
	row := Row{Scenario: s.Name, Cause: c.Name, Group: gradeGroup(own, others)}
	for _, r := range own {
		sentence := r.Lines[0]
		if g := e.Errors[c.Error].grade(sentence); isWorse(g, row.Error) {
			row.Error = g
			row.Sentence = sentence
		}
		if g := c.grade(sentence); isWorse(g, row.Function) {
			row.Function = g
			row.Sentence = sentence
		}
	}
	return row
}

// isWorse compares two ranks. Each one is worse than "".
func isWorse(grade, than string) bool { return slices.Index(ranks, grade) > slices.Index(ranks, than) }

func matches(pattern *regexp.Regexp, text string) bool {
	return pattern != nil && pattern.MatchString(text)
}

func (e Error) grade(sentence string) string {
	if matches(e.Says, sentence) && !matches(e.Not, sentence) {
		return right
	}
	return wrong
}

func (c Cause) grade(sentence string) string {
	sentence = strings.Replace(sentence, ", reached through ", ", called from ", 1)
	blamed, callers, _ := strings.Cut(sentence, ", called from ")
	switch {
	case matches(c.Not, blamed):
		return wrong
	case c.Function == nil:
		return unnamed
	case matches(c.Function, blamed):
		return right
	case matches(c.Function, callers):
		return caller
	case blamesName.MatchString(blamed):
		return wrong
	}
	return none
}

// gradeGroup compares the groups of a cause with each other, and with those of the other causes of
// its program.
func gradeGroup(own, others []Result) string {
	groups := map[string]bool{}
	for _, r := range own {
		groups[group(r)] = true
	}
	var faults []string
	if slices.ContainsFunc(others, func(r Result) bool { return groups[group(r)] }) {
		faults = append(faults, merged)
	}
	if len(groups) > 1 {
		faults = append(faults, split)
	}
	if faults == nil {
		return right
	}
	return strings.Join(faults, ",")
}

func group(r Result) string { return crash.GroupSignature(&r.Crash) }
