// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	appsv1 "k8s.io/api/apps/v1"
	"k8s.io/apimachinery/pkg/labels"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/now"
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
	sets := ofProgram(in.daemonSets, nodeHandler)
	if len(sets) == 0 {
		return row{"Nodes", broken, []string{"the DaemonSet does not exist. " + see("the-namespace-was-deleted")}}
	}
	c := in.takeCensus(sets[0])
	var modes, selectors []string
	var missing row // about the pods that the controllers have not created
	for _, d := range sets {
		modes = append(modes, stores(d))
		selectors = append(selectors, cmp.Or(labels.Set(d.Spec.Template.Spec.NodeSelector).String(), "empty"))
		wanted := int(d.Status.DesiredNumberScheduled + d.Status.NumberMisscheduled)
		if len(c.bare) > 0 && len(ownedBy(in.pods, d)) < wanted {
			p := now.Assess(d, nil, in.now)
			p.Explain(ctx, in.Session)
			missing.add(starting, in.describe(p)...)
			if p.Status == now.Failing {
				missing.add(problem, see(handlerSection))
			}
		}
	}
	slices.Sort(modes)
	r := row{name: "Nodes"}
	r.add(ok, words.Number(c.working)+" of "+words.Number(c.ready)+" "+strings.Join(slices.Compact(modes), ", or "))
	for _, f := range c.faults[:min(len(c.faults), maxFaults)] {
		r.add(problem, in.describeFault(ctx, f)...)
	}
	if more := len(c.faults) - maxFaults; more > 0 {
		r.add(problem, "Not shown: "+words.Count(more, "further reason"))
	}
	r.add(ok, cli.Enclose("Starting: ", some(c.starting.nodes), ""))
	if c.working == 0 && c.faults == nil && c.starting.pod.State != nil {
		r.add(starting, in.quotePod(ctx, &c.starting))
	}
	if missing.verdict == ok {
		selector := ". Check their taints and labels. The DaemonSet's nodeSelector is " + strings.Join(selectors, " or ")
		r.add(ok, cli.Enclose("No node handler: ", some(c.bare), selector))
	} else if missing.verdict == problem || c.working == 0 {
		r.add(ok, "No node handler: "+some(c.bare))
		r.add(missing.verdict, missing.lines...)
	} else {
		r.add(ok, "No node handler yet: "+some(c.bare))
	}
	r.add(ok, cli.Enclose("Down, and not counted: ", some(c.down), ""))
	if c.working == 0 && r.verdict == ok {
		r.add(broken, see(handlerSection))
	} else if c.working == 0 && r.verdict != starting {
		r.verdict = broken
	}
	return r
}

// describeFault returns a line with the nodes and their reason, and one with a quote.
func (in *installation) describeFault(ctx context.Context, f *fault) []string {
	heading := some(f.nodes) + ": " + f.reason + ". "
	if e := f.event; e != nil {
		quote := fmt.Sprintf("  Event of %s, %s: %s", f.nodes[0], in.ago(now.LastSeen(e)), e.Message)
		return []string{heading + see(nodeEvents[e.Reason].section), quote}
	}
	return []string{heading + see(handlerSection), in.quotePod(ctx, f)}
}

// quotePod returns a line about the pod on the first node. It names that pod, because the logs of
// the others can differ.
func (in *installation) quotePod(ctx context.Context, f *fault) string {
	if f.pod.Pod == "" { // the old pod is terminating
		return ""
	}
	f.pod.Explain(ctx, in.Session)
	return "  pod/" + f.pod.Pod + ", " + cmp.Or(cmp.Or(f.pod.Quotes...), f.pod.Summary(in.now))
}

// stores says what the nodes of a DaemonSet store. The defaults are those of the node handler.
func stores(d *appsv1.DaemonSet) string {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	flags.SetOutput(io.Discard)
	flags.ParseErrorsAllowlist.UnknownFlags = true
	mode := flags.String("capture", "pipe", "")
	exits := flags.Bool("capture-exits", false, "")
	for _, c := range d.Spec.Template.Spec.Containers {
		_ = flags.Parse(c.Args) // with an invalid value, the pods fail
	}
	switch {
	case *mode == "none":
		return "record exits, but no cores (mode none)"
	case *exits:
		return "store cores and exits (mode " + *mode + ")"
	}
	return "store cores, but no exits (mode " + *mode + ")"
}

func some(nodes []string) string { return strings.Join(words.Some(nodes, maxNames), ", ") }
