// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package rollout

import (
	"cmp"
	"fmt"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/crashloop"
	"example.io/coredump/pkg/crash/timeline"
	"example.io/coredump/pkg/util/duration"
)

// Verdict says what the present crashes of a group have to do with a rollout.
type Verdict int

const (
	// Unrelated means that they did not begin with the pods of a rollout, or that this is unknown.
	Unrelated Verdict = iota
	// WithPods means that they began with these pods, but need not come from their template.
	WithPods
	// Blamed means that the template has changed too, and the pods before did not have them.
	Blamed
)

// Judge replaces status.workload.change of a group by the change with which its present crashes
// began, and adds what a user should do. o is their onset, or nil. t is the timeline of the
// workload with that group.
func (w *Workload) Judge(t *timeline.Timeline, g *v1alpha1.CrashGroup, o *crashloop.Onset, now time.Time) Verdict {
	if o == nil || w.Version(o.Revision) == nil {
		return Unrelated
	}
	if w.ReturnedFrom(o.Revision) {
		o = cmp.Or(o.Later[w.Current.Revision], o)
	}
	status := *cmp.Or(g.Status.Workload, &v1alpha1.WorkloadStatus{})
	g.Status.Workload = &status
	v := w.Version(o.Revision)
	start := duration.Later(v.Created, v.Started)
	if !o.FromStart || !w.isFirstPod(v, start, o.PodStart) {
		status.Advice = timeBefore(t.Name(v, g), start, o)
		if crashgroup.IsPlainExit(g) {
			status.Change = nil
		}
		return Unrelated
	}
	start = duration.Later(v.Created, duration.Earlier(start, o.PodStart)) // the start of a second rollout is an estimate
	before := w.Replaced(v, start)
	claimed := g.Status.NewIn != "" && g.Status.Versions[0].Revision == v.Revision
	isNew := status.Introduced || claimed
	crashedBefore := before != nil && crashedIn(g, before)
	newBug := isNew && !crashgroup.IsPlainExit(g) && !crashedBefore
	if !o.IsLoop && !newBug {
		return Unrelated
	}
	status.Change = w.changeFrom(t, before, v, g)
	if before == nil {
		return WithPods
	}
	if status.Change.Summary == onlyRestarted {
		status.Advice = "The pods were only restarted, so a changed Secret, ConfigMap or dependency can be the cause."
		return WithPods
	}
	over := g.Status.EndedWith != "" || o.IsLoop && now.After(o.Until)
	if w.Current != nil && w.Current.Number >= v.Number && len(o.Pods[w.Current.Revision]) > 0 && !over {
		w.advise(&status, before, v, start, o)
	}
	return Blamed
}

// ReturnedFrom reports whether the workload was rolled back from a revision to an older one, which
// the current version has replaced since then.
func (w *Workload) ReturnedFrom(revision string) bool {
	v := w.Version(revision)
	if v == nil || w.Current == nil || v == w.Current {
		return false
	}
	before := w.Replaced(w.Current, w.Current.Started)
	return before != nil && before.Number > v.Number && before.Created.Before(v.Created)
}

// isFirstPod reports whether a pod belongs to the rollout of a version that began at a time. A pod
// that starts after its completion replaces or joins pods that had become available.
func (w *Workload) isFirstPod(v *timeline.Version, start, podStart time.Time) bool {
	const clockError = 30 * time.Second // between the node and the controller
	afterwards := v == w.Current && !w.completed.IsZero() && podStart.Sub(w.completed) > clockError
	return !afterwards && podStart.Sub(start) <= timeline.StartPeriod
}

// timeBefore says how long before an onset its version had started. It returns "" if that time is
// so short that the rollout can still be the cause.
func timeBefore(version string, start time.Time, o *crashloop.Onset) string {
	since := o.Time.Sub(start)
	switch ran := o.Time.Sub(duration.Later(start, o.PodStart)); {
	case since < time.Minute:
		return ""
	case ran < since/2:
		return fmt.Sprintf("%s was rolled out %s before these crashes began.", version, duration.Words(since))
	default:
		return fmt.Sprintf("%s had run for %s before these crashes began.", version, duration.Words(ran))
	}
}
