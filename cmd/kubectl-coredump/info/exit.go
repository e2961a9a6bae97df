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
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/storage"
)

// run is a run of a container that has ended.
type run struct {
	container  string
	start, end time.Time
}

// exitNotes returns the sentences about a failed probe and the last snapshot before a crash.
func exitNotes(ctx context.Context, s *cluster.Session, c *v1alpha1.PodCrash) (notes []string) {
	p := &c.Spec.Process
	r := run{c.Spec.ContainerName, p.Time.Add(-corev1.DefaultTerminationGracePeriodSeconds * time.Second), p.Time.Time}
	if p.Exit != nil && p.Exit.StartTime != nil {
		r.start = p.Exit.StartTime.Time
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
		notes = failedProbe(events(ctx, s, c.Spec.PodUID, warnings), r)
	}
	if _, err := storage.ParseName(c.Namespace, p.LastSnapshot); err == nil { // an invalid name could contain shell commands
		notes = append(notes, fmt.Sprintf("To see the last snapshot of this run, run kubectl coredump info %s %s", p.LastSnapshot, s.App.Scope(c.Namespace)))
	}
	return notes
}

// events returns the Events of a pod that can explain the end of a container. It writes its
// error to warnings.
func events(ctx context.Context, s *cluster.Session, podUID string, warnings io.Writer) []corev1.Event {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	o := metav1.ListOptions{FieldSelector: podexit.EventSelector(podUID)}
	list, err := s.Core.CoreV1().Events(s.Namespace).List(ctx, o)
	if err != nil {
		fmt.Fprintln(warnings, "warning: it is unknown whether a probe failed, because the Events cannot be read: "+cli.Message(err))
		return nil
	}
	return list.Items
}

// failedProbe returns a sentence if an Event shows that a failed probe has ended a run. Dumps and
// the records of release 5eb836a2 do not show that. The Event is that of killContainer in
// pkg/kubelet/kuberuntime. The kubelet merges equal Events, and keeps only the first and last time.
func failedProbe(events []corev1.Event, r run) (sentences []string) {
	during := func(t metav1.Time) bool { return t.After(r.start) && !t.After(r.end) }
	for _, e := range events {
		for _, probe := range []string{"liveness", "startup"} {
			switch because := " killed the container, because its " + probe + " probe failed."; {
			case !strings.HasPrefix(e.Message, "Container "+r.container+" failed "+probe+" probe"):
			case during(e.FirstTimestamp) || during(e.LastTimestamp):
				return []string{"The kubelet" + because}
			case e.Count > 2 && e.FirstTimestamp.Time.Before(r.end) && e.LastTimestamp.After(r.end):
				sentences = []string{"The kubelet may have" + because + " It did so before and after this run."}
			}
		}
	}
	return sentences
}
