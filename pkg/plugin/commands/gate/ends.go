// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/podstate"
	"example.io/coredump/pkg/plugin/triage"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

// end is the failure of the last run of a container, according to the status of its pod.
type end struct {
	podstate.Run
	failures int32 // 0 outside a crash loop
}

// since reports whether the container has failed since a time, or waits for its restart.
func (e *end) since(t time.Time) bool {
	return e.Status().State.Running == nil || !e.Terminated.FinishedAt.Time.Before(t)
}

// findEnds returns the ends by the name of their pod.
func (c *check) findEnds() map[string][]*end {
	ends := map[string][]*end{}
	for i := range c.pods {
		p := &c.pods[i]
		for _, run := range podstate.InitFirst(p) {
			s := run.Status()
			superseded := run.Previous && s.State.Terminated != nil
			if run.Terminated == nil || superseded || run.IsStop() {
				continue
			}
			e := &end{Run: run, failures: loopFailures(p, &s)}
			if c.inProbeLoop(p, &s, e) {
				e.failures = s.RestartCount
			}
			if e.Terminated.ExitCode != 0 || e.failures > 0 {
				ends[p.Name] = append(ends[p.Name], e)
			}
		}
	}
	return ends
}

// standsFor reports whether a record can describe the container of an end in its pod. gc can keep a
// single record of a group for all containers of a pod, which then have the same image. For
// example, web and worker run one image and crash with one bug. After gc, the record of web also
// stands for worker, so that its end does not count as a crash without a record.
func (c *check) standsFor(pc *v1alpha1.PodCrash, e *end) bool {
	image := e.Status().ImageID
	shared := c.canLackRecords(c.workload.Current.Started) && image != "" && image == pc.Spec.ImageID
	return shared || e.Container == pc.Spec.ContainerName
}

// unrecorded returns the numbers of containers that have failed without a record that counts: by a
// signal that dumps core, and in other ways. Records of earlier days may have been deleted. A
// record with another exit code must be recent: it explains the end only if a wrapper changed that.
// For example, a recent SIGSEGV explains the exit code 1 of a script, but an older one only 139.
func (c *check) unrecorded(since time.Time) (crashed, others int) {
	explained := map[*end]bool{}
	for i := range c.crashes {
		pc := &c.crashes[i]
		p := &pc.Spec.Process
		counts := p.Exit == nil || c.isCrash(pc)
		for _, e := range c.ends[pc.Spec.PodName] {
			explains := crash.ExitCode(p) == e.Terminated.ExitCode || !pc.LastTime().Before(since)
			if counts && explains && !p.Snapshot && c.standsFor(pc, e) {
				explained[e] = true
			}
		}
	}
	for _, ends := range c.ends {
		for _, e := range ends {
			switch {
			case explained[e], !e.since(duration.Later(since, c.now.Add(-crashversion.Trial))):
			case crash.ExitSignal(e.Terminated.ExitCode).Fatal():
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

// unproven returns the ends after which a container has not shown that it has recovered.
func (c *check) unproven() (found []*end) {
	for i := range c.pods {
		for _, run := range podstate.InitFirst(&c.pods[i]) {
			if run.Terminated != nil && !isOver(run.Pod) && run.Health(c.now) != podstate.Healthy {
				found = append(found, &end{Run: run})
			}
		}
	}
	return found
}

// doubt says why a version without a crash that counts has not shown that it works, or returns "".
func (c *check) doubt() string {
	if ends := c.unproven(); len(ends) > 0 {
		return c.describeEnd(ends[0])
	}
	for i := range c.pods {
		if p := &c.pods[i]; !isOver(p) && readySince(p).IsZero() {
			return "pod " + p.Name + " is not ready"
		}
	}
	return ""
}

// describeEnd returns a sentence about the container of an element of unproven.
func (c *check) describeEnd(e *end) string {
	it := fmt.Sprintf("container %s of pod %s", e.Container, e.Pod.Name)
	if e.Health(c.now) == podstate.Failing {
		return it + " has failed, and is not ready"
	}
	return fmt.Sprintf("%s has had %s, and has run for %s", it,
		words.Count(max(e.Status().RestartCount, 1), "restart"), duration.Words(e.RunsAgainFor(c.now)))
}

// mayContinue returns an end that is no known crash and can still repeat, or nil. After a single
// failure, which is common at a start, a run of twice the length suffices.
func (c *check) mayContinue() *end {
	for _, e := range c.unproven() {
		notOutlasted := e.Length() < podstate.StableTime && e.RunsAgainFor(c.now) < 2*e.Length()
		suspect := e.RepeatsQuickly() || notOutlasted
		if suspect && !c.isKnown(c.groupOf(e.Pod.Name, e)) {
			return e
		}
	}
	return nil
}

// isKnown reports whether the workload has run with the crashes of a group before.
func (c *check) isKnown(group string) (known bool) {
	if i := slices.IndexFunc(c.groups, func(g v1alpha1.CrashGroup) bool { return g.Name == group }); i >= 0 {
		known, _ = c.timeline.Knows(&c.groups[i])
	}
	return known
}

// hasStarted reports whether each container of a pod runs, or has run.
func hasStarted(p corev1.Pod) bool {
	ran := func(t *corev1.ContainerStateTerminated) bool {
		return t != nil && podexit.NewRun(t.ExitCode, t.Reason, "", t.StartedAt.Time, t.FinishedAt.Time).Ending != v1alpha1.EndingStartFailed
	}
	never := func(s corev1.ContainerStatus) bool {
		// The kubelet also reports an end for the waiting containers of a pod that it stops.
		unseen := s.ContainerID == "" && s.RestartCount == 0 && isOver(&p)
		ended := ran(s.State.Terminated) || ran(s.LastTerminationState.Terminated)
		return s.State.Running == nil && (unseen || !ended)
	}
	all := p.Status.ContainerStatuses // they start after the init containers
	return len(all) > 0 && !slices.ContainsFunc(all, never)
}

// unreadyPod returns pod/NAME for the new pod that explains best why the version does not run, or
// "". That is the oldest one that is not ready, or else one that has ended.
func (c *check) unreadyPod() string {
	pods := slices.DeleteFunc(slices.Clone(c.pods), func(p corev1.Pod) bool { return !readySince(&p).IsZero() })
	slices.SortStableFunc(pods, func(a, b corev1.Pod) int { return a.CreationTimestamp.Compare(b.CreationTimestamp.Time) })
	if len(pods) == 0 {
		return ""
	}
	active := slices.IndexFunc(pods, func(p corev1.Pod) bool { return !isOver(&p) })
	return "pod/" + pods[max(active, 0)].Name
}

// whyNotReady returns one or two lines about the state of a pod or a workload, or "". Pipelines
// keep them, so they contain no private quote.
func whyNotReady(ctx context.Context, s *cluster.Session, name string) string {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	state := triage.Workload(ctx, s, name, "")
	if state == nil || state.Reason == "" {
		return ""
	}
	return cli.Line(name) + ": " + state.Reason + cli.Enclose("\n  ", state.PublicQuote(), "")
}

// withHint returns the result of whyNotReady after a line break, and the command that shows more.
func withHint(why, name, scope string) string {
	return cli.Enclose("\n", why, "\nFor details, run kubectl coredump info "+cli.Line(name)+" "+scope)
}
