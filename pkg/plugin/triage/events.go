// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/duration"
)

// quoteEvent quotes the newest Warning Event of a workload if its state has no message.
// Only an Event shows that a controller other than a Deployment fails to create its pods.
func (r *reader) quoteEvent(ctx context.Context, w *workload, starting bool) {
	f := &w.finding
	var e *corev1.Event
	switch {
	case w.Quotes != nil || w.Crashes:
	case f.reason == lacksPods:
		if e = r.warning(ctx, w.namespace, w.controller.GetUID()); e == nil || r.now.Sub(LastSeen(e)) > retryTime {
			return
		}
		w.Status = Failing
	case f.pod != nil && w.Status == Failing, f.pod != nil && starting:
		// An Event from before the pod had a node, or from long before its failure, is over.
		earliest := condition(f.pod, corev1.PodScheduled).LastTransitionTime.Time
		if f.pod.DeletionTimestamp == nil {
			earliest = duration.Later(earliest, f.since.Add(-startTime))
		}
		if e = r.warning(ctx, w.namespace, f.pod.UID); e != nil && LastSeen(e).Before(earliest) {
			return
		}
	}
	if e == nil {
		return
	}
	text := r.quoteOf(e)
	w.Quotes = appendText(nil, text)
	if f.pod == nil || slices.Contains(publicReasons, e.Reason) {
		w.publicQuote = text
	}
}

// quoteOf returns the quote of an Event.
func (r *reader) quoteOf(e *corev1.Event) string {
	if r.dated {
		return r.quoteWithAge(sourceOf(e), LastSeen(e), e.Message)
	}
	return quote(sourceOf(e), e.Message)
}

// quoteWithAge is like quote, for a message from a time.
func (r *reader) quoteWithAge(source string, t time.Time, message string) string {
	return quote(r.withAge(source, t), message)
}

// withAge returns the source of a quote with the age of a time.
func (r *reader) withAge(source string, t time.Time) string {
	return source + ", " + duration.Words(r.now.Sub(t)) + " ago"
}

// warning returns the newest Warning Event of an object, or nil. The server reads all Events of a
// namespace for any selector, so one request serves all its objects.
func (r *reader) warning(ctx context.Context, n *namespace, uid types.UID) *corev1.Event {
	n.readWarnings.Do(func() {
		ctx, cancel := context.WithTimeout(ctx, r.DetailWait())
		defer cancel()
		n.warnings = map[types.UID]*corev1.Event{}
		events, err := r.Objects(n.name).Warnings(ctx)
		r.Failed("Events", err)
		for _, e := range events {
			if isComplaint(e) {
				if old := n.warnings[e.InvolvedObject.UID]; old == nil || !LastSeen(e).Before(LastSeen(old)) {
					n.warnings[e.InvolvedObject.UID] = e
				}
			}
		}
	})
	return n.warnings[uid]
}

// ByLastSeen compares Events by LastSeen.
func ByLastSeen(a, b *corev1.Event) int { return LastSeen(a).Compare(LastSeen(b)) }

// LastSeen returns the time of the last occurrence of an Event of either API.
func LastSeen(e *corev1.Event) time.Time {
	times := []time.Time{e.LastTimestamp.Time, e.EventTime.Time}
	if e.Series != nil {
		times = append(times, e.Series.LastObservedTime.Time)
	}
	return slices.MaxFunc(times, time.Time.Compare)
}

func sourceOf(e *corev1.Event) string {
	return cmp.Or(e.Source.Component, e.ReportingController, "event")
}

// isComplaint reports whether an Event is a warning that adds something. The kubelet repeats those
// about DNS for healthy pods too.
func isComplaint(e *corev1.Event) bool {
	own := strings.HasPrefix(e.ReportingController, coredump.GroupName+"/")
	harmless := slices.Contains([]string{"BackOff", "DNSConfigForming", "MissingClusterDNS"}, e.Reason)
	return e.Type == corev1.EventTypeWarning && !own && !harmless
}

// newestEvent returns the newest Event of an object that matches, or nil.
func (r *reader) newestEvent(ctx context.Context, o metav1.Object, match func(*corev1.Event) bool) (*corev1.Event, error) {
	ctx, cancel := context.WithTimeout(ctx, r.DetailWait())
	defer cancel()
	events, err := r.Objects(o.GetNamespace()).Events(ctx, podexit.EventSelector(string(o.GetUID())))
	if events = filter(events, match); len(events) == 0 {
		return nil, err
	}
	return slices.MaxFunc(events, ByLastSeen), nil
}

// quoteComplaint quotes the newest Warning Event of the container of a workload. It can belong to
// an earlier run, so the quote has its age, and names no cause.
func (r *reader) quoteComplaint(ctx context.Context, w *workload) {
	e, err := r.newestEvent(ctx, w.finding.pod, func(e *corev1.Event) bool {
		aboutReadiness := strings.Contains(e.Message, "Readiness probe ") // it never ends a container
		return isComplaint(e) && !aboutReadiness && strings.HasSuffix(e.InvolvedObject.FieldPath, "{"+w.Container+"}")
	})
	if !r.Failed("Events", err) && e != nil {
		w.event = r.quoteWithAge("Event", LastSeen(e), e.Message)
		w.Quotes = appendText(w.Quotes, w.event)
	}
}

// quoteClaim names the first unbound claim of a pod without a node, and quotes its newest Event of
// any type. A claim that only waits for that node is no reason.
func (r *reader) quoteClaim(ctx context.Context, w *workload) {
	names := claimsOf(w.finding.pod)
	if names == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	claims, err := r.Objects(w.Namespace).PersistentVolumeClaims(ctx)
	r.Failed("PersistentVolumeClaims", err)
	for _, c := range claims {
		if c.Status.Phase == corev1.ClaimBound || !slices.Contains(names, c.Name) {
			continue
		}
		e, err := r.newestEvent(ctx, c, func(*corev1.Event) bool { return true })
		text := "Its claim " + cli.Line(c.Name) + " is not bound."
		if !r.Failed("Events", err) && e != nil {
			if e.Reason == "WaitForFirstConsumer" || e.Reason == "WaitForPodScheduled" {
				continue
			}
			text += " " + r.quoteOf(e)
		}
		w.Quotes = append(w.Quotes, text)
		return
	}
}

// claimsOf returns the names of the PersistentVolumeClaims of a pod.
func claimsOf(p *corev1.Pod) (names []string) {
	for _, v := range p.Spec.Volumes {
		if v.PersistentVolumeClaim != nil {
			names = append(names, v.PersistentVolumeClaim.ClaimName)
		} else if v.Ephemeral != nil {
			names = append(names, p.Name+"-"+v.Name)
		}
	}
	return names
}
