// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package ui

import (
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/plugin/clustertest"
	"example.io/coredump/pkg/plugin/pages"
	"example.io/coredump/pkg/plugin/podstate"
)

// killAfterCore lets a probe end a run of five minutes, ten seconds after its stop. A child has
// crashed at a time before the end. It returns both records.
func killAfterCore(c *clustertest.Cluster, before time.Duration) (core, exit *v1alpha1.PodCrash) {
	const output, age = "Liveness probe failed: HTTP probe failed with statuscode: 503", 5 * time.Second
	pod := c.RollingUpdate().New
	pod.Spec.Containers[0].LivenessProbe = &corev1.Probe{PeriodSeconds: 10, TimeoutSeconds: 1, FailureThreshold: 3}
	end := c.End(pod, 137, age, "ERROR cannot reach redis").LastTerminationState.Terminated
	end.StartedAt.Time = end.FinishedAt.Add(-5 * time.Minute)
	stop := metav1.NewTime(end.FinishedAt.Add(-10 * time.Second))
	for _, e := range [][2]string{{"Unhealthy", output}, {"Killing", "Container app failed liveness probe"}} {
		c.Events = append(c.Events, corev1.Event{
			InvolvedObject: corev1.ObjectReference{UID: pod.UID, FieldPath: "spec.containers{app}"},
			Reason:         e[0], Message: e[1], Count: 1, FirstTimestamp: stop, LastTimestamp: stop,
		})
	}
	add := func(age time.Duration) *v1alpha1.PodCrash {
		record := c.Crash(pod.Name, age, clustertest.Limited)
		clustertest.InPod(pod, &record.ObjectMeta, &record.Spec)
		record.Spec.ContainerID = end.ContainerID
		return record
	}
	add(age + before)
	exit = add(age)
	exit.Spec.Process = v1alpha1.Process{Time: exit.Spec.Process.Time}
	e := podstate.LastEnd(podstate.RunsOf(pod)).Evidence()
	e.Events = podexit.ReadEvents(&e.Run, "app", c.Events)
	e.SetRecord(exit, e.Conclude())
	return &c.Crashes[0], exit
}

func TestRunWithTwoFailuresIsOneCard(t *testing.T) {
	for name, before := range map[string]time.Duration{
		"core has the title": 30 * time.Second, "probe has the title": 4 * time.Minute, "core follows the stop": 5 * time.Second,
	} {
		t.Run(name, func(t *testing.T) {
			c := clustertest.New(t, Command)
			core, exit := killAfterCore(c, before)
			groups := []string{groupOf(c, core).Name, groupOf(c, exit).Name}
			page := firstPage(c)
			overview, rows, _ := strings.Cut(page, "<form")
			for _, g := range groups {
				if strings.Count(overview, g) != 1 || strings.Count(overview, `"failure"`) != 1 || strings.Contains(rows, g) {
					t.Errorf("want one card with a link to %s, and no row for it:\n%s", g, page)
				}
			}
			page = pageAt(c, pages.CrashPath("shop", exit.Name))
			if got, want := linkIn(t, page, "also crashed"), pages.CrashPath("shop", core.Name); got != want {
				t.Errorf("the core in the timeline leads to %s, want %s", got, want)
			}
		})
	}
}
