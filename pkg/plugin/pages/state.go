// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pages

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
)

// state says how urgent a crash group is. The smallest one is the most urgent.
type state int

const (
	// crashesNow is only a section of the first page. Its groups keep their own states.
	crashesNow state = iota
	isNew
	getsWorse
	onOneNode
	continues
	hasEnded
	states
)

// titles are the headings of the sections on the first page.
var titles = [states]string{"Crashing now", "New", "Getting worse", "Suspicious node", "Continuing", "Ended"}

const day = 24 * time.Hour

// assessedGroup is a crash group with what matters about it now.
type assessedGroup struct {
	*v1alpha1.CrashGroup
	state      state
	assessment crashgroup.Assessment
	// label explains the state in a few words. text adds a sentence to those of
	// crashgroup.Describe, if the state is getsWorse or onOneNode.
	label, text string
	// node is the suspicious node, in the state onOneNode.
	node string
	// recent is the number of crashes since the beginning of yesterday in UTC.
	recent int64
}

// rank sorts the groups of a state. A new group is more urgent if a version has provably introduced
// it.
func (a assessedGroup) rank() int {
	if a.state == isNew && a.Status.NewIn != "" {
		return 0
	}
	return 1
}

// assess returns the crash groups, the most urgent first.
func (v View) assess(groups []v1alpha1.CrashGroup) []assessedGroup {
	all := make([]assessedGroup, len(groups))
	for i := range groups {
		all[i] = v.assessGroup(&groups[i])
	}
	findSuspiciousNodes(all)
	slices.SortFunc(all, func(a, b assessedGroup) int {
		return cmp.Or(cmp.Compare(a.state, b.state), cmp.Compare(a.rank(), b.rank()), cmp.Compare(b.recent, a.recent),
			b.Status.LastTime.Compare(a.Status.LastTime.Time), strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
	})
	return all
}

func (v View) assessGroup(g *v1alpha1.CrashGroup) assessedGroup {
	assessment := crashgroup.Assess(g, v.Now)
	a := assessedGroup{CrashGroup: g, assessment: assessment, state: continues, label: assessment.Label}
	trend := crashgroup.TrendOf(&g.Status, v.Now)
	a.recent = trend.Recent
	switch {
	case assessment.State == crashgroup.Ended:
		a.state = hasEnded
	case assessment.State == crashgroup.New:
		a.state = isNew
	case trend.Worse:
		a.state = getsWorse
		a.label = fmt.Sprintf("%.0f × more", float64(a.recent)/max(trend.Usual, 1))
		a.text = "Getting worse: " + trend.String() + "."
	}
	return a
}
