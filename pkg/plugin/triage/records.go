// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package triage

import (
	"cmp"
	"context"
	"slices"
	"time"

	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"example.io/coredump/pkg/apis/coredump"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/crashrun"
	"example.io/coredump/pkg/plugin/apierror"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/crashlog"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/plugin/podstate"
)

// jobDelay is the longest time between the failure of a Job and the crash that explains it.
const jobDelay = 2 * time.Minute

// GroupsTimeout limits the wait for the API server, which can be a part of the outage.
const GroupsTimeout = 10 * time.Second

// readGroups reads the crash groups of a namespace or of all. It returns the namespaces that the
// server has skipped.
func (r *reader) readGroups(ctx context.Context, namespace string) (skipped []string) {
	ctx, cancel := context.WithTimeout(ctx, GroupsTimeout)
	defer cancel()
	s, gaps := r.WithGaps()
	s = s.WithoutStacks()
	groups, err := s.WorkloadGroups(ctx, namespace, "")
	if cli.ExitCode(ctx, err) == cli.ExitForbidden { // it is also the answer if nothing is installed
		if denied := s.RequirePermissions(ctx, namespace, cluster.ListPermission); apierror.APIMissing(denied) {
			return nil
		}
	}
	if apierror.APIMissing(err) || r.Failed(cluster.PartRecords, err) {
		return nil
	}
	r.setGroups(groups)
	return cli.SortedKeys(gaps.Skipped)
}

func (r *reader) setGroups(groups []v1alpha1.CrashGroup) {
	r.groups = map[[2]string][]*v1alpha1.CrashGroup{}
	for i, g := range groups {
		key := [2]string{g.Namespace, g.Spec.Workload}
		r.groups[key] = append(r.groups[key], &groups[i])
	}
}

func (r *reader) groupsOf(w *workload) []*v1alpha1.CrashGroup {
	return r.groups[[2]string{w.Namespace, w.recordedAs()}]
}

// lastDay counts the groups that have crashed in the last day. It returns nil without records.
func (r *reader) lastDay() *LastDay {
	if r.groups == nil {
		return nil
	}
	d := &LastDay{}
	for _, groups := range r.groups {
		recent := len(filter(groups, func(g *v1alpha1.CrashGroup) bool { return r.now.Sub(g.Status.LastTime.Time) < day }))
		d.Groups += recent
		d.Workloads += min(recent, 1)
	}
	return d
}

// isRecent reports whether crashes have happened recently, or further ones can wait on their node.
func (r *reader) isRecent(last time.Time, status *v1alpha1.CrashGroupStatus) bool {
	return r.now.Sub(last) < podstate.StableTime || crashgroup.RepeatsWait(status.RepeatsDueTime, r.now)
}

// recallJob lets the record of the crash with which a Job has failed stand for its deleted pod.
// Kubernetes deletes the pods of a removed node.
func (r *reader) recallJob(ctx context.Context, w *workload) {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	job := w.controller.(*batchv1.Job)
	s := r.in(w.Namespace)
	crashes := "status.group!=,spec.owner.kind=Job,spec.owner.name=" + job.Name
	found, err := s.FindCrashes(ctx, cluster.Target{Latest: 1, Fields: crashes})
	if err != nil {
		if r.groups != nil && !cluster.LacksResource(err) { // otherwise, the API can be missing
			r.Failed(cluster.PartRecords, err)
		}
		return
	}
	c := &found[0]
	limit := jobDelay
	if job.Spec.Template.Spec.RestartPolicy == corev1.RestartPolicyOnFailure { // it fails at the next restart
		limit += 5 * time.Minute // the kubelet's longest back-off
	}
	if !isOwnedBy(c, job.UID) || w.condition.since.Sub(c.LastTime()).Abs() > limit {
		return
	}
	pod := &corev1.Pod{Spec: job.Spec.Template.Spec}
	pod.Name = c.Spec.PodName
	pod.CreationTimestamp = job.CreationTimestamp
	w.Since = nil
	w.set(finding{status: Failing, since: w.condition.since, pod: pod, record: cmp.Or(s.Pair(ctx, c).Lead().DeepCopy(), c)})
}

// isOwnedBy reports whether the pod of a record has belonged to the object with a UID.
func isOwnedBy(c *v1alpha1.PodCrash, uid types.UID) bool {
	return c.Spec.Owner != nil && c.Spec.Owner.UID == string(uid)
}

// runningPod returns the pod in which the container of a crash still runs, or nil.
func runningPod(pods []*corev1.Pod, c *v1alpha1.PodCrash) *corev1.Pod {
	for _, p := range pods {
		for _, run := range podstate.RunsOf(p) {
			if run.Running != nil && p.DeletionTimestamp == nil && crashrun.SameRun(run.ID, c.Spec.ContainerID) {
				return p
			}
		}
	}
	return nil
}

// recordOf returns the record of the end with which a workload fails, or nil. It knows more than
// the pod, such as the stack of a core. log is the log that the pod has of that end.
func (r *reader) recordOf(ctx context.Context, w *workload, log crashlog.Log) *v1alpha1.PodCrash {
	if w.child.Exit != nil { // a core can be newer
		return w.child.Exit.DeepCopy()
	}
	recorded := r.groupsOf(w) != nil
	needsStoredLog := r.single && len(log.Text) == 0 // for the link
	if !recorded && !needsStoredLog {
		return nil
	}
	end := w.finding.run
	record, err := r.in(w.Namespace).NewestRecordOf(ctx, end)
	if recorded && cli.ExitCode(ctx, err) != cli.ExitNotFound { // otherwise, the API can be missing
		r.Failed(cluster.PartRecords, err)
	}
	if err != nil || !end.EndsLike(record.PodCrash) || end.Follows(record.PodCrash, r.now) {
		return nil
	}
	return record.PodCrash
}

// applyHelpers replaces an uncaught error from a pod's log by its record, because only nodes apply
// the annotation helpers. It sends a request only if a group blames another function for the error.
func (r *reader) applyHelpers(ctx context.Context, w *workload, log crashlog.Log) {
	end := w.explained
	blamesOther := func(g *v1alpha1.CrashGroup) bool {
		sameError := crash.GroupExitKind(g) == v1alpha1.ErrorUncaught && g.Status.Reason == end.Status.Summary.Code
		return sameError && g.Spec.Signature != crash.GroupSignature(end)
	}
	if end == nil || !slices.ContainsFunc(r.groupsOf(w), blamesOther) {
		return
	}
	if record := r.recordOf(ctx, w, log); record != nil && crash.GroupIncludes(record, end) {
		w.explained = record
		w.title = explain.Title(record)
	}
}

// groupName returns the result of State.Group. As in CrashesLike, the title is the last resort.
func (r *reader) groupName(w *workload) string {
	if w.explained == nil {
		return ""
	}
	signature := crash.GroupSignature(w.explained)
	same := filter(r.groupsOf(w), func(g *v1alpha1.CrashGroup) bool { return g.Spec.Signature == signature })
	if len(same) == 0 {
		same = filter(r.groupsOf(w), func(g *v1alpha1.CrashGroup) bool { return explain.GroupTitle(g) == w.title })
	}
	if len(same) == 0 {
		return ""
	}
	return slices.MinFunc(same, crashgroup.NewestFirst).Name
}

// isKill reports whether the kubelet has ended the run of a record because it had failed.
func isKill(c *v1alpha1.PodCrash) bool {
	return c.Spec.Process.Exit != nil && c.Spec.Process.Exit.Ending.ByKubelet()
}

// mayHaveSnapshot reports whether the record of an end, which can be nil, can say where the program
// was waiting before its kill.
func mayHaveSnapshot(p *corev1.Pod, end *v1alpha1.PodCrash) bool {
	return end != nil && isKill(end) && p.Annotations[coredump.SnapshotAnnotation] != ""
}

// namesProbe reports whether a record, which can be nil, names the probe that has ended its run.
func namesProbe(c *v1alpha1.PodCrash) bool {
	if c == nil || c.Spec.Process.Exit == nil {
		return false
	}
	e := c.Spec.Process.Exit
	return e.Probe != nil || e.Ending.ByProbe() && e.Ending != v1alpha1.EndingKubelet
}

// namesKill reports whether a record knows a kill that the Events no longer show for an end, which
// can be nil. The record of an uncaught error can lend its probe to any end in its group. Those of
// release 0.7.0 have the probe only in the title.
func namesKill(record, end *v1alpha1.PodCrash) bool {
	if end == nil || !crash.IsUncaught(record) {
		return isKill(record)
	}
	hasProbe := record.Status.Summary.Title != end.Status.Summary.Title
	if e := record.Spec.Process.Exit; e != nil && (e.Probe != nil || e.TraceSeconds != nil) {
		hasProbe = e.Probe != nil
	}
	return hasProbe && crash.GroupIncludes(record, end)
}

// in returns the session for a namespace. It prints no warnings, because the notes have them.
func (r *reader) in(namespace string) *cluster.Session { return r.In(namespace).Quiet() }
