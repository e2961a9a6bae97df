// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/explain"
)

// Loop is a container of the version that has failed at least three times, and is not ready. If a
// probe has killed it each time, it can be ready between the kills.
type Loop struct {
	Pod       string `json:"pod"`
	Container string `json:"container"`
	Failures  int32  `json:"failures"`
	// ExitCode is from the last failure. It can be 0: the container must not end at all.
	ExitCode int32 `json:"exitCode"`
	// Group is the crash group of that failure. It is empty if there is no record.
	Group string `json:"group,omitempty"`

	quick bool // its last run was short and has just ended, so it is no rare crash of an old pod
}

// loopFailures returns the number of failures of a container in a crash loop, or else 0. The
// kubelet counts a restart only when the next run begins.
func loopFailures(p *corev1.Pod, s *corev1.ContainerStatus) int32 {
	failures := s.RestartCount
	if s.State.Running == nil {
		failures++
	}
	// an init container is ready once it has succeeded
	if s.Ready || isOver(p) || failures < crashversion.LoopFailures {
		return 0
	}
	return failures
}

// isOver reports whether a pod is being deleted, or has ended, for example by an eviction.
func isOver(p *corev1.Pod) bool {
	return p.DeletionTimestamp != nil || p.Status.Phase == corev1.PodFailed || p.Status.Phase == corev1.PodSucceeded
}

// findLoops returns the crash loops in the pods of the version.
func (c *check) findLoops() (found []Loop) {
	for _, pod := range cli.SortedKeys(c.ends) {
		for _, e := range c.ends[pod] {
			if e.failures > 0 {
				found = append(found, Loop{
					Pod: pod, Container: e.Container, Failures: e.failures, ExitCode: e.Terminated.ExitCode, Group: c.groupOf(pod, e),
					quick: e.Length() < crash.LoopEndsAfter && e.since(c.now.Add(-crash.LoopEndsAfter)),
				})
			}
		}
	}
	return found
}

// groupOf returns the group of the newest record with the exit code of an end, or "". A recent core
// stands in for that record, because a wrapper can change the code. crashrun.End.Join is too strict
// here: a loop without a group fails the gate, and older nodes do not record how long a dump took.
func (c *check) groupOf(pod string, e *end) string {
	var same, wrapped []*v1alpha1.PodCrash
	for i := range c.crashes {
		pc := &c.crashes[i]
		switch p := &pc.Spec.Process; {
		case pc.Spec.PodName != pod || !p.HasGroup() || !c.standsFor(pc, e):
		case killedWorker(p):
		case crash.ExitCode(p) == e.Terminated.ExitCode:
			same = append(same, pc)
		case p.Exit != nil, !e.End(podexit.Events{}).CanFollowCore():
		case c.repeatsWait(pc), e.Terminated.FinishedAt.Sub(pc.LastTime()) < crash.LoopEndsAfter:
			wrapped = append(wrapped, pc)
		}
	}
	if len(same) == 0 {
		same = wrapped
	}
	if len(same) == 0 {
		return ""
	}
	byTime := func(a, b *v1alpha1.PodCrash) int { return a.LastTime().Compare(b.LastTime()) }
	name := crashgroup.Name(slices.MaxFunc(same, byTime))
	if !slices.ContainsFunc(c.groups, func(g v1alpha1.CrashGroup) bool { return g.Name == name }) {
		return ""
	}
	return name
}

// loopsOf returns the loops with a group, or those without one.
func loopsOf(all []Loop, group string) (found []Loop) {
	for _, l := range all {
		if l.Group == group {
			found = append(found, l)
		}
	}
	return found
}

// inProbeLoop reports whether a liveness probe keeps killing a container that is ready between the
// kills. e is its last end.
func (c *check) inProbeLoop(p *corev1.Pod, s *corev1.ContainerStatus, e *end) bool {
	if s.State.Running == nil || isOver(p) || s.RestartCount < crashversion.LoopFailures {
		return false
	}
	if e.Recovered(c.now) {
		return false
	}
	var exits []*v1alpha1.PodCrash
	for i := range c.crashes {
		if pc := &c.crashes[i]; pc.Spec.PodName == p.Name && pc.Spec.Process.Exit != nil && c.standsFor(pc, e) {
			exits = append(exits, pc)
		}
	}
	if len(exits) == 0 {
		oftenEnough := c.now.Sub(p.CreationTimestamp.Time)/time.Duration(s.RestartCount) < crash.LoopEndsAfter/2
		return oftenEnough && looksLikeLivenessKill(p, e)
	}
	return c.probeKills(exits, e) >= crashversion.LoopFailures
}

// probeKills returns the number of kills by a probe in the minutes until an end, or 0 if that end
// is none of them. Runs that were never ready do not count: a ready one has passed that problem.
func (c *check) probeKills(exits []*v1alpha1.PodCrash, e *end) (kills int64) {
	exits = slices.DeleteFunc(exits, func(pc *v1alpha1.PodCrash) bool { return !explain.CanHang(pc.Spec.Process.Exit) })
	if !slices.ContainsFunc(exits, func(pc *v1alpha1.PodCrash) bool { return pc.Spec.Process.Exit.Code == e.Terminated.ExitCode }) {
		return 0
	}
	newest := slices.MaxFunc(exits, func(a, b *v1alpha1.PodCrash) int { return a.LastTime().Compare(b.LastTime()) })
	if e.Terminated.FinishedAt.Sub(newest.LastTime()) > time.Second { // its record is on the way
		kills++
	}
	until := e.Terminated.FinishedAt.Time
	if c.lags(newest) {
		until = newest.LastTime()
	}
	for _, pc := range exits {
		_, most := crashesSince(pc, until.Add(-crash.LoopEndsAfter))
		kills += most
	}
	return kills
}

// looksLikeLivenessKill reports whether the status of a pod suggests that a liveness probe has
// caused an end. With a startup probe, the container can have failed only at its start.
func looksLikeLivenessKill(p *corev1.Pod, e *end) bool {
	probed := func(c corev1.Container) bool {
		return c.Name == e.Container && c.LivenessProbe != nil && c.StartupProbe == nil
	}
	stopped := e.Terminated.ExitCode == 0 || lastwords.Signaled(e.Terminated.ExitCode)
	longEnough := e.Length() >= podexit.RoleOf(p, e.Container).ProbeAfter
	return stopped && longEnough && slices.ContainsFunc(slices.Concat(p.Spec.InitContainers, p.Spec.Containers), probed)
}
