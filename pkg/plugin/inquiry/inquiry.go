// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package inquiry explains one record or one run of a container with its log and its Events, for
// packages triage and answer. A missing permission or a slow server only removes a part.
package inquiry

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/explain"
)

// Reader reads explanations. It writes warnings to the standard error of the session.
type Reader struct {
	*cluster.Session
	// Private adds text from logs and probes, which can contain secrets.
	Private bool
	// AdvisesDump adds to the explanation of a run how to get the dump that it lacks.
	AdvisesDump bool
	// ClusterFlags is explain.Pod.ClusterFlags.
	ClusterFlags string
}

// Crash explains a crash or a snapshot.
func (r Reader) Crash(ctx context.Context, c cluster.Record) explain.Explanation {
	e := explain.OfCrashAt(c.PodCrash, r.Now())
	e.Complete(r.Evidence(ctx, c))
	return e
}

// Evidence returns the log and the notes of a crash or a snapshot.
func (r Reader) Evidence(ctx context.Context, c cluster.Record) (evidence explain.Evidence) {
	if r.Private && c.Spec.Process.HasGroup() {
		evidence.Log = new(r.CrashLog(ctx, c))
	}
	evidence.Notes = r.failedProbe(ctx, c.PodCrash)
	if c.Dump != nil {
		evidence.Notes = append(evidence.Notes, cluster.SnapshotNotes(c.Dump.Status.Snapshot)...)
	}
	return evidence
}

// failedProbe returns a sentence if an Event shows that a failed probe has ended a run. Dumps and
// the records of release 5eb836a2 do not show that.
func (r Reader) failedProbe(ctx context.Context, c *v1alpha1.PodCrash) []string {
	p := &c.Spec.Process
	run := &podexit.Run{Started: p.Time.Add(-usualGrace), Finished: p.Time.Time}
	unexplained := p.HasGroup() && crash.KindOf(p.SignalName, c.Status.Summary) == v1alpha1.ErrorSignal
	warnings := r.App.ErrOut
	if e := p.Exit; e != nil {
		if e.StartTime != nil {
			run.Started = e.StartTime.Time
		}
		if e.RunMilliseconds > 0 { // unlike release 5eb836a2, this node has read the Events, except for late ones
			warnings = io.Discard
		}
		unexplained = e.Ending == "" && e.Probe == nil || e.Ending == v1alpha1.EndingKubelet
	}
	if !unexplained {
		return nil
	}
	if p.Exit == nil {
		run.Started = r.earliestStop(ctx, c, run.Finished).Add(-time.Second)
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
