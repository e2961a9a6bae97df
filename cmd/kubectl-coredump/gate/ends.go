// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"slices"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/timeline"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/duration"
)

// end is the failure of the last run of a container, according to the status of its pod.
type end struct {
	container, imageID string
	code               int32
	time               time.Time
	restarted          bool
	ran                time.Duration // 0 if it could not start
	failures           int32         // 0 outside a crash loop
}

// since reports whether the container has failed since a time, or waits for its restart.
func (e *end) since(t time.Time) bool { return !e.restarted || !e.time.Before(t) }

// findEnds returns the ends by the name of their pod.
func (c *check) findEnds() map[string][]*end {
	ends := map[string][]*end{}
	for i := range c.pods {
		p := &c.pods[i]
		for _, s := range slices.Concat(p.Status.InitContainerStatuses, p.Status.ContainerStatuses) {
			t := cmp.Or(s.State.Terminated, s.LastTerminationState.Terminated)
			if t == nil {
				continue
			}
			run := cluster.ContainerRun{Pod: p, Container: s.Name, Previous: s.State.Terminated == nil}
			if run.Terminated = t; run.IsStop() {
				continue
			}
			e := &end{
				container: s.Name, imageID: s.ImageID, code: t.ExitCode, time: t.FinishedAt.Time,
				restarted: s.State.Running != nil, failures: loopFailures(p, &s),
			}
			if t.StartedAt.Unix() > 0 {
				e.ran = t.FinishedAt.Sub(t.StartedAt.Time)
			}
			if c.inProbeLoop(p, &s, e) {
				e.failures = s.RestartCount
			}
			if e.code != 0 || e.failures > 0 {
				ends[p.Name] = append(ends[p.Name], e)
			}
		}
	}
	return ends
}

// standsFor reports whether a record can describe the container of an end in its pod. gc can keep a
// single record of a group for all containers of a pod, which then have the same image.
func (c *check) standsFor(pc *v1alpha1.PodCrash, e *end) bool {
	shared := c.canLackRecords(c.workload.Current.Started) && e.imageID != "" && e.imageID == pc.Spec.ImageID
	return shared || e.container == pc.Spec.ContainerName
}

// unrecorded returns the numbers of containers that have failed without a record that counts: by a
// signal that dumps core, and in other ways. Records of earlier days may have been deleted. A
// record with another exit code must be recent: it explains the end only if a wrapper changed that.
func (c *check) unrecorded(since time.Time) (crashed, others int) {
	explained := map[*end]bool{}
	for i := range c.crashes {
		pc := &c.crashes[i]
		p := &pc.Spec.Process
		counts := p.Exit == nil || c.isCrash(pc)
		for _, e := range c.ends[pc.Spec.PodName] {
			explains := cluster.ExitCode(p) == e.code || !pc.LastTime().Before(since)
			if counts && explains && !p.Snapshot && c.standsFor(pc, e) {
				explained[e] = true
			}
		}
	}
	for _, ends := range c.ends {
		for _, e := range ends {
			switch {
			case explained[e], !e.since(duration.Later(since, c.now.Add(-timeline.Trial))):
			case cluster.ExitSignal(e.code).Fatal():
				crashed++
			case e.failures == 0:
				others++
			}
		}
	}
	return crashed, others
}

// killedWorker reports whether a record describes an OOM kill that its container has survived.
func killedWorker(p *v1alpha1.Process) bool {
	return p.Exit != nil && p.Exit.Ending == v1alpha1.EndingWorkerKilled
}
