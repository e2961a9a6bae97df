// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package info

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/storage"
)

// exitNotes returns the sentences about a failed probe and the last snapshot before a crash.
func exitNotes(ctx context.Context, s *cluster.Session, c *v1alpha1.PodCrash) (notes []string) {
	p := &c.Spec.Process
	r := &podexit.Run{Started: p.Time.Add(-corev1.DefaultTerminationGracePeriodSeconds * time.Second), Finished: p.Time.Time}
	if p.Exit != nil && p.Exit.StartTime != nil {
		r.Started = p.Exit.StartTime.Time
	}
	unexplained := p.HasGroup() && crash.KindOf(p.SignalName, c.Status.Summary) == v1alpha1.ErrorSignal
	warnings := s.App.ErrOut
	if e := p.Exit; e != nil {
		if e.RunMilliseconds > 0 { // unlike release 5eb836a2, this node has read the Events, except for late ones
			warnings = io.Discard
		}
		unexplained = e.Ending == "" || e.Ending == v1alpha1.EndingKubelet
	}
	if unexplained {
		notes = failedProbe(readEvents(ctx, s, c.Spec.PodUID, c.Spec.ContainerName, r, warnings))
	}
	if _, err := storage.ParseName(c.Namespace, p.LastSnapshot); err == nil { // an invalid name could contain shell commands
		notes = append(notes, fmt.Sprintf("To see the last snapshot of this run, run kubectl coredump info %s %s", p.LastSnapshot, s.App.Scope(c.Namespace)))
	}
	return notes
}

// readEvents returns what the Events of a pod show about a run of a container. It writes its error
// to warnings.
func readEvents(
	ctx context.Context, s *cluster.Session, podUID, container string, r *podexit.Run, warnings io.Writer,
) podexit.Events {
	events, err := s.PodEvents(ctx, s.Namespace, podUID)
	if err != nil {
		fmt.Fprintln(warnings, "warning: it is unknown whether a probe failed, because the Events cannot be read: "+cli.Message(err))
	}
	return podexit.ReadEvents(r, container, events)
}

// failedProbe returns a sentence if an Event shows that a failed probe has ended a run. Dumps and
// the records of release 5eb836a2 do not show that.
func failedProbe(e podexit.Events) []string {
	because := func(probe v1alpha1.Ending) string {
		return " killed the container, because its " + strings.ToLower(strings.TrimSuffix(string(probe), "Probe")) + " probe failed."
	}
	switch {
	case e.Probe != "" && !e.Implied:
		return []string{"The kubelet" + because(e.Probe)}
	case e.Repeated != "":
		return []string{"The kubelet may have" + because(e.Repeated) + " It did so before and after this run."}
	}
	return nil
}
