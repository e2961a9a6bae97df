// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"context"
	"regexp"
	"slices"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/inquiry"
)

// Part is the state of pods that the caller has selected. It needs no records, so it can describe
// the programs of coredump while their API fails.
type Part struct {
	*State
	w *workload
}

// Assess returns the state of a Deployment, StatefulSet, DaemonSet or Job with these pods. The
// failure of a Job does not expire. Assess sends no request.
func Assess(controller metav1.Object, pods []*corev1.Pod, now time.Time) Part {
	w := ofController(controller)
	w.Namespace = controller.GetNamespace()
	w.namespace = &namespace{name: w.Namespace}
	w.pods = slices.SortedStableFunc(slices.Values(pods), NewestFirst)
	w.recurs = w.job
	w.assess(now)
	created := controller.GetCreationTimestamp().Time
	if w.scalable && w.WantedPods == 0 {
		w.set(finding{status: ScaledToZero, reason: "scaled to 0"})
	} else if w.job && w.Reason == lacksPods && now.Sub(created) > startTime {
		w.set(finding{status: Failing, reason: lacksPods, since: created})
	}
	return Part{&w.State, w}
}

// AssessOnNode is like Assess for the pods of a DaemonSet on one node, which is ready since a time.
// A pod that has failed before that time, or with its node, counts as starting until the node has
// been ready for startTime.
func AssessOnNode(daemonSet *appsv1.DaemonSet, pods []*corev1.Pod, ready, now time.Time) Part {
	single := &appsv1.DaemonSet{ObjectMeta: daemonSet.ObjectMeta}
	single.Status.DesiredNumberScheduled = 1
	p := Assess(single, pods, now)
	withNode := !p.w.finding.since.After(ready) || p.Reason == endedWithNode
	if p.Status == Failing && withNode && now.Sub(ready) < startTime {
		p.Status = Starting
	}
	return p
}

// Explain adds Quotes from the Events and from at most one log, the most useful one first. A part
// that lacks pods fails if an Event says why. A session from ForAnswer notes failed requests.
func (p Part) Explain(ctx context.Context, s *cluster.Session) {
	r := newReader(s)
	r.now = s.Now()
	r.dated = true
	r.quoteEvent(ctx, p.w, true)
	switch f := &p.w.finding; {
	case f.ended():
		run := inquiry.Reader{Session: r.in(p.Namespace), Private: true}.Run(ctx, f.run)
		r.noteLogError(ctx, run.LogError)
		if run.Record != nil {
			p.Reason = cli.Line(run.Title)
		}
		p.quoteLog(run.Log, run.Record)
		p.Quotes = filter(p.Quotes, func(text string) bool { return !slices.Contains(p.routine, text) })
		log := entries(run.Log)
		// gc continues after errors, and logs the most urgent one last, before its summary.
		finished := p.w.job && len(log) > 0 && klogHeader.MatchString(log[len(log)-1].text)
		// The last words lack the middle of a long line, where klog writes the error.
		r.quoteLast(p.w, log, func(e entry) bool {
			return e.isError() && (finished || e.message().IsQuotedAs(cmp.Or(run.Log.Words.Lines...)))
		})
	case f.run != nil && f.run.Running != nil:
		// The error can be old, because release 0.7.0 logs that of the store only once.
		r.quoteLast(p.w, r.currentLog(ctx, f.run), entry.isError)
	case f.pod != nil && f.pod.Spec.NodeName == "":
		r.quoteClaim(ctx, p.w)
		slices.Reverse(p.Quotes) // a claim explains the message of the scheduler
	}
}

// Describe returns a line with the state, and one with the best quote. The second can be empty.
func (p Part) Describe(now time.Time) []string {
	return []string{p.Workload + p.InContainer() + ": " + p.Summary(now), cli.Enclose("  ", cmp.Or(p.Quotes...), "")}
}

// InContainer returns a suffix such as " (sidecar proxy)" if the state and the quotes belong to one
// of several containers, and otherwise "". A service mesh can add one to each pod.
func (p Part) InContainer() string { return cli.Enclose(" (", p.w.containerName(), ")") }

// maxOwnQuote limits the bytes of a quote from the log of coredump's programs. It suffices for a
// key and a store's message of 1,000 bytes, because AWS names the reason of a denial at the end.
const maxOwnQuote = 2000

// klogHeader matches the level, time, thread and source that begin a line of klog.
var klogHeader = regexp.MustCompile(`^[A-Z]\d{4} [\d:.]+ +\d+ \S+\] `)

// quoteLast puts the last line that matches, with its age, before the other quotes.
func (r *reader) quoteLast(w *workload, log []entry, match func(entry) bool) {
	for _, e := range slices.Backward(log) {
		if match(e) {
			text := quoteUpTo(maxOwnQuote, r.withAge("log", e.time), klogHeader.ReplaceAllString(e.text, ""))
			w.Quotes = slices.Insert(w.Quotes, 0, text)
			return
		}
	}
}
