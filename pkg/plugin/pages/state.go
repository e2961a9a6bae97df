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
	"example.io/coredump/pkg/crash/frames"
)

// state says how urgent a crash group is. The smallest one is the most urgent.
type state int

const (
	// isRecent is only a section of the first page. Its groups keep their own states.
	isRecent state = iota
	isNew
	getsWorse
	onOneNode
	continues
	hasEnded
	states
)

// titles are the headings of the sections on the first page.
var titles = [states]string{"Recent", "New", "Getting worse", "Suspicious node", "Continuing", "Ended"}

const day = 24 * time.Hour

// assessedGroup is a crash group with what matters about it now.
type assessedGroup struct {
	*v1alpha1.CrashGroup
	state      state
	assessment crashgroup.Assessment
	// details follow the badge. If the state is getsWorse or onOneNode, text adds a sentence to the
	// result of crashgroup.Describe.
	details, text string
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
			crashgroup.NewestFirst(a.CrashGroup, b.CrashGroup),
			strings.Compare(a.Namespace, b.Namespace), strings.Compare(a.Name, b.Name))
	})
	return all
}

func (v View) assessGroup(g *v1alpha1.CrashGroup) assessedGroup {
	assessment := crashgroup.Assess(g, v.Now)
	a := assessedGroup{CrashGroup: g, assessment: assessment, state: continues, details: crashgroup.Details(g, v.Now)}
	trend := crashgroup.TrendOf(&g.Status, v.Now)
	a.recent = trend.Recent
	switch {
	case assessment.State == crashgroup.Ended:
		a.state = hasEnded
	case assessment.State == crashgroup.New:
		a.state = isNew
	case trend.Worse:
		a.state = getsWorse
		a.details = fmt.Sprintf("%.0f × more", float64(a.recent)/max(trend.Usual, 1))
		a.text = "Getting worse: " + trend.String() + "."
	}
	return a
}

// A bug crashes in one function on many nodes; a broken machine crashes in many functions on one
// node. A node is therefore suspicious if at least suspiciousCrashes different crashes occur on no
// other node, and if these are more than half of all such crashes. All functions of a workload that
// never crashed elsewhere count once, because all its pods can run on one node.
//
// The alert CoredumpSuspiciousNode has the same limits, but only counts workloads.
const suspiciousCrashes = 4

// findSuspiciousNodes sets the state of the groups that occur only on a suspicious node.
func findSuspiciousNodes(all []assessedGroup) {
	nodes := map[string]bool{}
	byWorkload := map[string]map[string]bool{} // nodes on which it crashed
	for _, g := range all {
		w := workloadOf(g)
		if byWorkload[w] == nil {
			byWorkload[w] = map[string]bool{}
		}
		for _, n := range g.Status.Nodes {
			nodes[n.Name] = true
			byWorkload[w][n.Name] = true
		}
	}
	only := map[string]*evidence{} // by node
	for i := range all {
		g := &all[i]
		// A node that is only full kills many containers, and runtimes can lose the reason of a
		// kill.
		if len(g.Status.Nodes) != 1 || g.state == hasEnded || frames.LacksStack(g.Status.Frames) {
			continue
		}
		e := only[g.Status.Nodes[0].Name]
		if e == nil {
			e = &evidence{workloads: map[string]bool{}, crashes: map[string]bool{}}
			only[g.Status.Nodes[0].Name] = e
		}
		e.add(g, len(byWorkload[workloadOf(*g)]) > 1)
	}
	total := 0
	for _, e := range only {
		total += len(e.crashes)
	}
	for node, e := range only {
		if n := len(e.crashes); node != "" && len(nodes) >= 3 && len(e.workloads) >= 2 && n >= suspiciousCrashes && 2*n > total {
			e.accuse(node)
		}
	}
}

func workloadOf(g assessedGroup) string { return g.Namespace + "/" + g.Spec.Workload }

// evidence contains what crashes only on one node.
type evidence struct {
	groups    []*assessedGroup
	workloads map[string]bool
	crashes   map[string]bool // that count as different
}

// add adds a group. elsewhere is true if its workload also crashed on other nodes.
func (e *evidence) add(g *assessedGroup, elsewhere bool) {
	crash := workloadOf(*g)
	e.workloads[crash] = true
	if elsewhere {
		crash += "/" + g.Name
	}
	e.crashes[crash] = true
	e.groups = append(e.groups, g)
}

func (e *evidence) accuse(node string) {
	text := fmt.Sprintf("Only on node %s, where %d other functions crash that crash nowhere else. "+
		"Suspect the machine, not the program.", node, len(e.groups)-1)
	for _, g := range e.groups {
		g.state = onOneNode
		g.node = node
		g.details = "only on " + node
		g.text = text
	}
}
