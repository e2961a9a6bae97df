// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package admin

import (
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/installed"
)

// otherRun is a container of gc that runs.
type otherRun struct {
	// object is its Job in the form job/NAME, or else its pod. It is safe for a shell.
	object  string
	started time.Time
}

// otherRuns returns the containers of gc that run now.
func (r *runner) otherRuns(ctx context.Context) (runs []otherRun, _ error) {
	pods, err := r.pods(ctx, installed.ProgramLabel, installed.GC)
	for _, pod := range pods {
		running := installed.GCState(&pod).Running
		if running == nil || pod.Status.Phase == corev1.PodFailed {
			continue
		}
		object := "pod/" + pod.Name
		if owner := metav1.GetControllerOf(&pod); owner != nil && owner.Kind == "Job" {
			object = "job/" + owner.Name
		}
		runs = append(runs, otherRun{cli.Quote(object), running.StartedAt.Time})
	}
	return runs, err
}

// awaitOthers blocks while a container of gc runs, and names each one once.
func (r *runner) awaitOthers(ctx context.Context) error {
	var named []string
	return r.poll(ctx, func(ctx context.Context) (bool, error) {
		runs, err := r.otherRuns(ctx)
		for _, run := range runs {
			if !slices.Contains(named, run.object) {
				named = append(named, run.object)
				fmt.Fprintf(r.App.ErrOut, "Waiting for %s, in which gc still runs.\n", run.object)
			}
		}
		return err == nil && len(runs) == 0, err
	})
}
