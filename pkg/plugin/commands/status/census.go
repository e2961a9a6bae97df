// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"cmp"
	"slices"
	"strings"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/installed"
	"example.io/coredump/pkg/plugin/triage"
)

// eventRules contains the reasons with which even a ready node handler reports a problem. An Event
// that is repeated counts until the next one is due.
var eventRules = map[string]struct {
	lifetime time.Duration
	advice   string
	// isNote is true if the Event does not prove that the node fails to capture.
	isNote bool
}{
	"CoreDumpSpoolFull":           {lifetime: 16 * time.Minute, advice: see("coredumpdisknearlyfull")},
	"CoreDumpDiskFull":            {lifetime: 16 * time.Minute, advice: see("free-the-dump-directory")},
	"CoreDumpHostSettingsRefused": {lifetime: time.Hour, advice: see("coredumpnotcapturing")},
	"CoreDumpRuntimeMissing":      {lifetime: time.Hour, advice: see("coredumpruntimemissing")},
	"CoreDumpOtherHandler":        {lifetime: 16 * time.Minute, isNote: true}, // the message has the advice
	"CoreDumpFileQuarantined":     {lifetime: time.Hour, advice: see("coredumpquarantinegrowing"), isNote: true},
	"CoreDumpFileIgnored":         {lifetime: time.Hour, advice: "See docs/troubleshooting.md#a-core-file-is-not-uploaded", isNote: true},
}

// census divides the nodes that can run a node handler by their state.
type census struct {
	ready, working int
	// down are the nodes that are not Ready. The nodes in the other fields are Ready.
	down, withoutHandler []string
	starting             fault
	// faults begins with the most frequent one, and ends with the notes. A node can have several.
	faults []*fault
}

// fault contains the nodes with the same reason, and the Event or the pod of the first one.
type fault struct {
	reason string
	nodes  []string
	event  *corev1.Event
	pod    triage.Part
}

// verdict returns ok for a note, and otherwise problem.
func (f *fault) verdict() verdict {
	if eventRules[f.reason].isNote {
		return ok
	}
	return problem
}

// takeCensus assesses each node. It sends no request.
func (in *installation) takeCensus(d *appsv1.DaemonSet) (c census) {
	pods := groupBy(installed.OfProgram(in.pods, installed.NodeHandler), nodeOf)
	events := groupBy(in.nodeEvents, func(e *corev1.Event) string { return e.InvolvedObject.Name })
	for _, n := range in.nodes {
		if !canRunHandler(n) {
			continue
		}
		i := slices.IndexFunc(n.Status.Conditions, func(c corev1.NodeCondition) bool {
			return c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue
		})
		if i < 0 {
			c.down = append(c.down, n.Name)
			continue
		}
		c.ready++
		p := triage.AssessOnNode(d, pods[n.Name], n.Status.Conditions[i].LastTransitionTime.Time, in.now)
		reports := in.currentEvents(events[n.Name], pods[n.Name])
		reportsFault := false
		for _, reason := range cli.SortedKeys(reports) {
			f := fault{reason: reason, event: reports[reason]}
			c.add(n.Name, f)
			reportsFault = reportsFault || f.verdict() != ok
		}
		switch {
		case pods[n.Name] == nil:
			c.withoutHandler = append(c.withoutHandler, n.Name)
		case p.Status == triage.Failing:
			c.add(n.Name, fault{reason: p.Reason + p.InContainer(), pod: p})
		case reportsFault:
		case p.ReadyPods > 0:
			c.working++
		default:
			c.starting.nodes = append(c.starting.nodes, n.Name)
			c.starting.pod = cmp.Or(c.starting.pod, p)
		}
	}
	slices.SortStableFunc(c.faults, func(a, b *fault) int {
		return cmp.Or(cmp.Compare(b.verdict(), a.verdict()), len(b.nodes)-len(a.nodes))
	})
	return c
}

func (c *census) add(node string, f fault) {
	i := slices.IndexFunc(c.faults, func(other *fault) bool { return other.reason == f.reason })
	if i < 0 {
		i = len(c.faults)
		c.faults = append(c.faults, &f)
	}
	c.faults[i].nodes = append(c.faults[i].nodes, node)
}

// currentEvents returns the newest Event of each reason that still counts.
func (in *installation) currentEvents(events []*corev1.Event, pods []*corev1.Pod) map[string]*corev1.Event {
	slices.SortFunc(events, triage.ByLastSeen)
	newest := map[string]*corev1.Event{}
	for _, e := range events {
		rule, known := eventRules[e.Reason]
		if !known || in.now.Sub(triage.LastSeen(e)) > rule.lifetime {
			continue
		}
		if slices.ContainsFunc(pods, func(p *corev1.Pod) bool { return isFromCurrentRun(e, p) }) {
			newest[e.Reason] = e
		}
	}
	return newest
}

// isFromCurrentRun reports whether the node handler that now runs in a pod has reported an Event.
// client-go appends the host name, which is the pod's name, to the reporting instance.
func isFromCurrentRun(e *corev1.Event, p *corev1.Pod) bool {
	replaced := p.DeletionTimestamp != nil || p.Status.Phase != corev1.PodRunning
	restarted := slices.ContainsFunc(p.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool {
		isHandler := c.Name == p.Spec.Containers[0].Name
		return isHandler && c.State.Running != nil && c.State.Running.StartedAt.After(triage.LastSeen(e))
	})
	return !replaced && !restarted && strings.HasSuffix(e.ReportingInstance, p.Name)
}

// canRunHandler repeats the default nodeSelector and affinity of the DaemonSet.
func canRunHandler(n *corev1.Node) bool {
	virtual := n.Labels["eks.amazonaws.com/compute-type"] == "fargate" || n.Labels["type"] == "virtual-kubelet"
	return n.Labels[corev1.LabelOSStable] == "linux" && !virtual
}

// nodeOf returns the node of a DaemonSet's pod. Until the pod is scheduled, only the affinity from
// its controller names that node.
func nodeOf(p *corev1.Pod) string {
	a := cmp.Or(p.Spec.Affinity, &corev1.Affinity{}).NodeAffinity
	if p.Spec.NodeName == "" && a != nil && a.RequiredDuringSchedulingIgnoredDuringExecution != nil {
		for _, term := range a.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms {
			if len(term.MatchFields) > 0 {
				return cmp.Or(term.MatchFields[0].Values...)
			}
		}
	}
	return p.Spec.NodeName
}

func groupBy[T any](all []T, key func(T) string) map[string][]T {
	groups := map[string][]T{}
	for _, x := range all {
		groups[key(x)] = append(groups[key(x)], x)
	}
	return groups
}
