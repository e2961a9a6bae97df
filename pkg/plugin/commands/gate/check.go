// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"maps"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashloop"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/plugin/rollout"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// check compares the crashes of the current version of a workload with those of earlier versions.
// It sends no requests.
type check struct {
	workload *rollout.Workload     // has a current version
	groups   []v1alpha1.CrashGroup // of the workload
	// pods and crashes are those of the current version. Both can be incomplete.
	pods    []corev1.Pod
	crashes []v1alpha1.PodCrash
	// stuck is Result.StuckPods.
	stuck []string
	// history contains the recent crashes of all versions, or is nil. It changes no exit code.
	history *crashloop.History
	since   time.Time // the flag, or the zero time
	now     time.Time
	// stripped contains the names of the groups that lack the name of the function without symbols.
	stripped map[string]bool
	// exitCodes is true if a container that has only an exit code counts without a crash loop.
	exitCodes bool
	// waits is true with --wait.
	waits bool
	// unread says what could not be read, or is "".
	unread string
	// ends is the result of findEnds.
	ends map[string][]*end
	// loops is the result of findLoops.
	loops []Loop
	// timeline is that of workload and groups.
	timeline *crashversion.Timeline
}

// from returns the later of a time and --since.
func (c *check) from(t time.Time) time.Time {
	return duration.Later(t, c.since)
}

// result compares each group that the rollout has crashed in, and sorts them by severity.
func (c *check) result() *Result {
	c.workload.SetPods(c.pods, c.crashes)
	groups := pointers(c.groups)
	assessment := rollout.Assess(c.workload, groups, c.history, c.now)
	c.timeline = assessment.Timeline
	current := c.workload.Current
	version := v1alpha1.CrashVersion{Image: current.Image, Version: current.Label, Revision: current.Revision}
	r := &Result{
		Workload: c.workload.Name, Revision: current.Revision, Pods: c.workload.Pods,
		Version: crashversion.FieldName(&version),
		Since:   metav1.NewTime(c.from(current.Started)), Crashes: []Crash{},
	}
	r.NotStarted = len(c.pods) > 0 && !slices.ContainsFunc(c.pods, hasStarted)
	r.StuckPods = c.stuck
	r.unreadyPod = c.unreadyPod()
	started := c.started()
	c.ends = c.findEnds()
	c.loops = c.findLoops()
	r.Loops = c.loops
	records := c.byGroup()
	for _, g := range groups {
		c.timeline.SetNames(g)
		counts := c.counts(crash.GroupExitKind(g), g.Name) && !g.Status.DuringStop
		if found := c.compare(g, records[g.Name], started); found != nil && counts {
			r.Crashes = append(r.Crashes, *found)
		}
		delete(records, g.Name)
	}
	r.Ungrouped, r.Ignored = c.unrecorded(r.Since.Time)
	// gc has merged the group of the remaining ones, or it does not exist yet.
	r.Ungrouped += c.recentPods(slices.Concat(slices.Collect(maps.Values(records))...), started)
	slices.SortStableFunc(r.Crashes, func(a, b Crash) int {
		return cmp.Or(cmp.Compare(severity[b.Kind], severity[a.Kind]), cmp.Compare(b.Pods, a.Pods), cmp.Compare(b.rated, a.rated))
	})
	c.describeChange(r, assessment)
	if r.doubt = c.doubt(); r.doubt != "" && !c.waits {
		r.doubt += "; use --wait"
	}
	r.unread = c.unread
	r.Message = r.sentence(min(c.now.Sub(r.Since.Time), c.podAge()))
	if r.Ignored > 0 && !r.has(New) {
		r.Message += "; " + words.Count(r.Ignored, "container") + " ended with only an exit code or without a record, which does not count"
	}
	if r.DuringStop = c.errorsDuringStops(c.from(started)); r.DuringStop > 0 && !r.has(New) {
		r.Message += "; " + words.Count(r.DuringStop, "container") + " ended with an uncaught error while the pod was being stopped, which does not count"
	}
	return r
}

func pointers(groups []v1alpha1.CrashGroup) (all []*v1alpha1.CrashGroup) {
	for i := range groups {
		all = append(all, &groups[i])
	}
	return all
}

// describeChange names the version, and says what has changed.
func (c *check) describeChange(r *Result, a *rollout.Assessment) {
	var worst *v1alpha1.CrashGroup
	if r.has(New, Unclear) {
		isWorst := func(g v1alpha1.CrashGroup) bool { return g.Name == r.Crashes[0].Group }
		worst = &c.groups[slices.IndexFunc(c.groups, isWorst)]
		j := a.OfCurrent(worst, r.has(New))
		r.Change = j.Change
		r.Advice = j.Advice
	}
	current := a.CurrentChange(worst)
	r.Change = cmp.Or(r.Change, current)
	r.DisplayName = current.Version
}
