// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package inquiry completes the explanations of package explain with what the cluster shows: logs,
// Events, counts and pods. A missing permission or a slow server only removes a part.
package inquiry

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
	"example.io/coredump/pkg/util/duration"
	"example.io/coredump/pkg/util/words"
)

const (
	// extentTimeout limits the requests for Explanation.Extent.
	extentTimeout = 5 * time.Second
	// podSample is the number of records in which the pods of a group are counted.
	podSample = 10
)

// Reader reads explanations. It writes warnings to the standard error of the session.
type Reader struct {
	*cluster.Session
	// Private adds text from logs, probes and the annotation change-cause, which can contain
	// secrets. Set it only for output that stays with the user.
	Private bool
	// Readiness returns a sentence about the ready pods of a workload, or "". If it is set, the
	// explanation also says how often a crash has happened. Omit it for output that is read later.
	Readiness func(ctx context.Context, workload string) string
}

// Crash explains a crash or a snapshot.
func (r Reader) Crash(ctx context.Context, c cluster.Record) explain.Explanation {
	e := explain.OfCrash(c.PodCrash)
	isCrash := c.Spec.Process.HasGroup()
	var extent sync.WaitGroup
	if r.Readiness != nil && isCrash {
		extent.Go(func() { e.Extent = r.extent(ctx, c.PodCrash) })
	}
	if r.Private && isCrash {
		e.SetLog(r.CrashLog(ctx, c), c.Namespace, c.Name)
	}
	e.Notes = append(e.Notes, r.failedProbe(ctx, c.PodCrash)...)
	if c.Dump != nil {
		e.Notes = append(e.Notes, cluster.SnapshotNotes(c.Dump.Status.Snapshot)...)
	}
	extent.Wait()
	return e
}

// Group explains a crash group. crashes are the result of Session.GroupCrashes.
func (r Reader) Group(ctx context.Context, g *v1alpha1.CrashGroup, crashes []v1alpha1.PodCrash) explain.Explanation {
	e := explain.OfGroup(g, crashes, r.App.Now())
	e.Undo = crashgroup.UndoCommand(g, r.App.ClusterFlags())
	if r.Private {
		e.SetLog(r.GroupLog(ctx, crashes), g.Namespace, g.Status.NewestCrash)
		e.ChangeCause = r.ChangeCause(ctx, g)
	}
	if r.Readiness != nil {
		ctx, cancel := context.WithTimeout(ctx, extentTimeout)
		defer cancel()
		e.Extent[0] += cli.Enclose(" ", r.Readiness(ctx, g.Spec.Workload), "")
		e.Extent = append(e.Extent, otherGroups(g.Spec.Workload, len(r.groupsOf(ctx, g.Spec.Workload))-1)...)
	}
	return e
}

// extent returns Explanation.Extent of a crash.
func (r Reader) extent(ctx context.Context, c *v1alpha1.PodCrash) []string {
	ctx, cancel := context.WithTimeout(ctx, extentTimeout)
	defer cancel()
	ready := make(chan string, 1)
	go func() { ready <- cli.Enclose(" ", r.Readiness(ctx, c.Workload()), "") }()
	now := r.App.Now()
	own := "This crash was " + duration.Words(now.Sub(c.LastTime())) + " ago."
	groups := r.groupsOf(ctx, c.Workload())
	i := slices.IndexFunc(groups, func(g v1alpha1.CrashGroup) bool { return g.Name == cluster.RecordOfCrash(c).Status.Group })
	if i < 0 {
		return []string{own + <-ready}
	}
	g := &groups[i]
	crashes := []v1alpha1.PodCrash{*c}
	if g.Status.Count > c.Count() {
		crashes = r.SomeCrashes(ctx, g, podSample)
	}
	count := explain.Extent(g, crashes, now)
	if g.Status.LastTime.After(c.LastTime()) {
		count = own + " Its group has " + count
	}
	return append([]string{count + <-ready}, otherGroups(c.Workload(), len(groups)-1)...)
}

// groupsOf returns the groups of a workload without their stacks, or none after an error.
func (r Reader) groupsOf(ctx context.Context, workload string) []v1alpha1.CrashGroup {
	s := *r.Session
	s.WithoutStacks = true
	groups, _ := s.WorkloadGroups(ctx, r.Namespace, workload) // the explanation is useful without them
	return groups
}

// otherGroups returns a sentence if a workload has n further groups.
func otherGroups(workload string, n int) []string {
	if n <= 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s has %s; list --group shows all.", workload, words.Count(n, "other crash group"))}
}

// failedProbe returns a sentence if an Event shows that a failed probe has ended a run. Dumps and
// the records of release 5eb836a2 do not show that.
func (r Reader) failedProbe(ctx context.Context, c *v1alpha1.PodCrash) []string {
	p := &c.Spec.Process
	run := &podexit.Run{Started: p.Time.Add(-corev1.DefaultTerminationGracePeriodSeconds * time.Second), Finished: p.Time.Time}
	unexplained := p.HasGroup() && crash.KindOf(p.SignalName, c.Status.Summary) == v1alpha1.ErrorSignal
	warnings := r.App.ErrOut
	if e := p.Exit; e != nil {
		if e.StartTime != nil {
			run.Started = e.StartTime.Time
		}
		if e.RunMilliseconds > 0 { // unlike release 5eb836a2, this node has read the Events, except for late ones
			warnings = io.Discard
		}
		unexplained = e.Ending == "" || e.Ending == v1alpha1.EndingKubelet
	}
	if !unexplained {
		return nil
	}
	because := func(probe v1alpha1.Ending) string {
		return " killed the container, because its " + strings.ToLower(strings.TrimSuffix(string(probe), "Probe")) + " probe failed."
	}
	switch events := r.events(ctx, c.Namespace, c.Spec.PodUID, c.Spec.ContainerName, run, warnings); {
	case events.Probe != "" && !events.Implied:
		return []string{"The kubelet" + because(events.Probe)}
	case events.Repeated != "":
		return []string{"The kubelet may have" + because(events.Repeated) + " It did so before and after this run."}
	}
	return nil
}

// events returns what the Events of a pod show about a run of a container. It writes its error to
// warnings.
func (r Reader) events(
	ctx context.Context, namespace, podUID, container string, run *podexit.Run, warnings io.Writer,
) podexit.Events {
	events, err := r.PodEvents(ctx, namespace, podUID)
	if err != nil {
		fmt.Fprintln(warnings, "warning: it is unknown whether a probe failed, because the Events cannot be read: "+cli.Message(err))
	}
	return podexit.ReadEvents(run, container, events)
}
