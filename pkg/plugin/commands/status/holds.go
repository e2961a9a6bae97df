// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package status

import (
	"context"
	"regexp"
	"strings"
	"time"

	batchv1 "k8s.io/api/batch/v1"

	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/podstate"
)

// These match fields of the last line in gc's log, as text or as JSON; see logSummary in
// cmd/gc/app. A run omits the fields that it does not know.
var (
	holdsField  = regexp.MustCompile(`[ "]holds(?:=|":)"([a-z0-9_,-]*)"`)
	hiddenField = regexp.MustCompile(`[ "]namespacesWithHiddenData(?:=|":)(\d+)`)
)

// retentionNotes returns what the newest finished run of gc knew about holds and hidden data,
// whatever its exit code. It skips the runs that could not list the store. jobs are sorted, the
// newest first.
func (in *installation) retentionNotes(ctx context.Context, jobs []*batchv1.Job, suspended bool) (notes []string) {
	ctx, cancel := context.WithTimeout(ctx, cluster.DetailTimeout)
	defer cancel()
	for _, job := range jobs {
		summary, err := in.lastLogLine(ctx, job)
		if err != nil {
			return []string{"holds are unknown, because the log of job/" + job.Name + " cannot be read: " + err.Error()}
		}
		holds := holdsField.FindStringSubmatch(summary)
		if holds == nil {
			continue
		}
		if holds[1] != "" {
			notes = append(notes, "holds in force: "+strings.ReplaceAll(holds[1], ",", ", "))
		}
		if hidden := hiddenField.FindStringSubmatch(summary); hidden != nil && hidden[1] != "0" {
			notes = append(notes, "namespaces with earlier data that their users cannot see: "+hidden[1], see("dumps-are-missing-after-a-restore"))
		}
		return notes
	}
	if suspended { // its Jobs expire
		return []string{"holds are unknown until gc runs again"}
	}
	return nil
}

// lastLogLine returns the last line in the log of a Job, or "" if no container of it has ended.
func (in *installation) lastLogLine(ctx context.Context, job *batchv1.Job) (string, error) {
	for _, pod := range ownedBy(in.pods, job) {
		for _, run := range podstate.RunsOf(pod) {
			if run.Container != pod.Spec.Containers[0].Name || run.Terminated == nil {
				continue
			}
			log, err := in.RunLog(ctx, &run, time.Time{})
			text := strings.TrimSpace(string(log))
			return text[strings.LastIndexByte(text, '\n')+1:], err
		}
	}
	return "", nil
}
