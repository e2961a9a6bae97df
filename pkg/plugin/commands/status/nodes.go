// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/installed"
	"example.io/coredump/pkg/plugin/triage"
	"example.io/coredump/pkg/util/words"
)

const (
	maxNames = 3
	// maxFaults limits the reasons in the report, and therefore the logs that are read.
	maxFaults      = 3
	handlerSection = "a-node-handler-fails"
)

// checkNodes checks the node handlers of all Ready nodes.
func (in *installation) checkNodes(ctx context.Context) row {
	sets := installed.OfProgram(in.daemonSets, installed.NodeHandler)
	if len(sets) == 0 {
		return row{"Nodes", broken, []string{"the DaemonSet does not exist. " + in.reinstall()}}
	}
	c := in.takeCensus(sets[0])
	r := row{name: "Nodes"}
	r.note(words.Number(c.working) + " of " + words.Number(c.ready) + " " + describeEach(sets, stores))
	if slices.ContainsFunc(sets, usesModeFile) {
		r.note("Only a test crash proves that pods can write their cores. See docs/nodes.md#file-mode")
	}
	for _, f := range c.faults[:min(len(c.faults), maxFaults)] {
		r.add(f.verdict(), in.describeFault(ctx, f)...)
	}
	if more := len(c.faults) - maxFaults; more > 0 {
		r.note("Not shown: " + words.Count(more, "further reason"))
	}
	r.note(cli.Enclose("Starting: ", some(c.starting.nodes), ""))
	if c.working == 0 && r.verdict == ok && c.starting.nodes != nil {
		r.add(starting, in.quotePod(ctx, &c.starting))
	}
	if c.withoutHandler != nil {
		in.explainMissing(ctx, &r, sets, c)
	}
	r.note(cli.Enclose("Down, and not counted: ", some(c.down), ""))
	switch {
	case c.working > 0, r.verdict == starting:
	case r.verdict == ok: // no line has named a section yet
		r.add(broken, see(handlerSection))
	default:
		r.verdict = broken
	}
	return r
}

// explainMissing adds why Ready nodes have no node handler. That is a problem only if a controller
// fails to create its pods.
func (in *installation) explainMissing(ctx context.Context, r *row, sets []*appsv1.DaemonSet, c census) {
	var lacking row // about the DaemonSets that lack pods
	for _, d := range sets {
		if wanted := d.Status.DesiredNumberScheduled + d.Status.NumberMisscheduled; len(ownedBy(in.pods, d)) < int(wanted) {
			p := triage.Assess(d, nil, in.now)
			p.Explain(ctx, in.Session)
			lacking.add(starting, p.Describe(in.now)...)
			if p.Status == triage.Failing {
				lacking.add(problem, see(handlerSection))
			}
		}
	}
	nodes := some(c.withoutHandler)
	switch {
	case lacking.verdict == ok:
		r.note("No node handler: " + nodes + ". Check their taints and labels. The DaemonSet's nodeSelector is " +
			describeEach(sets, nodeSelector))
	case lacking.verdict == starting && c.working > 0:
		r.note("No node handler yet: " + nodes)
	default:
		r.note("No node handler: " + nodes)
		r.add(lacking.verdict, lacking.lines...)
	}
}

func nodeSelector(spec *corev1.PodSpec) string {
	return cmp.Or(labels.Set(spec.NodeSelector).String(), "empty")
}

// describeEach joins the different descriptions of DaemonSets.
func describeEach(sets []*appsv1.DaemonSet, describe func(*corev1.PodSpec) string) string {
	var texts []string
	for _, d := range sets {
		texts = append(texts, describe(&d.Spec.Template.Spec))
	}
	slices.Sort(texts)
	return strings.Join(slices.Compact(texts), ", or ")
}

// describeFault returns a line with the nodes and their reason, and one with a quote.
func (in *installation) describeFault(ctx context.Context, f *fault) []string {
	heading := some(f.nodes) + ": " + f.reason + "."
	if f.verdict() == ok {
		heading = "Note for " + heading
	}
	if e := f.event; e != nil {
		quote := fmt.Sprintf("  Event of %s, %s: %s", f.nodes[0], in.ago(triage.LastSeen(e)), e.Message)
		return []string{heading + cli.Enclose(" ", eventRules[e.Reason].advice, ""), quote}
	}
	return []string{heading + " " + see(handlerSection), in.quotePod(ctx, f)}
}

// quotePod returns a line about the pod on the first node. It names that pod, because the logs of
// the others can differ.
func (in *installation) quotePod(ctx context.Context, f *fault) string {
	if f.pod.Pod == "" { // the old pod is terminating
		return ""
	}
	f.pod.Explain(ctx, in.Session)
	return "  pod/" + f.pod.Pod + f.pod.InContainer() + ", " + cmp.Or(cmp.Or(f.pod.Quotes...), f.pod.Summary(in.now))
}

func some(nodes []string) string { return strings.Join(words.Some(nodes, maxNames), ", ") }
