// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package collect

import (
	"slices"
	"time"

	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/pod/admission"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
)

// This file has the rules for the second count in "Refused files" of docs/reference/volumes.md.

// decideFile decides about a named file. If an hourly limit refuses a file of a failed run, the
// second count decides. It can set past.Awaits, past.SecondCount and the dump's Collected.Spare.
func (c *Collector) decideFile(w *watch, past *pastDump, pod admission.Pod, dump *publish.Crash, d *dumpdir.VolumeFile) *admission.Decision {
	first := c.FileAdmitter.Admit(pod)
	run := dump.Container.ContainerID
	if !first.Reason.IsHourly() || run == "" {
		return first
	}
	end := w.endOf(run, past.Time)
	if end.Pending {
		past.Awaits = run
	}
	if !end.Failed {
		return first
	}
	first.Cancel()
	past.SecondCount = true
	pod.Spare = !w.isNewestRefused(d, end.Time)
	pod.AtLeastOne = false // a limit of 1 remains for the newest file
	dump.Meta.Collected.Spare = pod.Spare
	return c.FailedRunAdmitter.Admit(pod)
}

// endOf returns the end of the run that has written a file at a time.
func (w *watch) endOf(run string, at time.Time) identity.RunEnd {
	if w.runState(at) == identity.RunContinues { // this saves a request
		return identity.RunEnd{Pending: true}
	}
	return w.runEnds()[run]
}

// isNewestRefused reports whether no newer file up to the end of a run has used the second count,
// or can still need it. Of several files with the same time, the first one counts as the newest.
func (w *watch) isNewestRefused(d *dumpdir.VolumeFile, end time.Time) bool {
	return !w.volume.HasNewerFile(d, end) && !slices.ContainsFunc(w.fileHistory.Dumps, func(other pastDump) bool {
		return other.SecondCount && !other.Time.Before(d.Time()) && !other.Time.After(end)
	})
}

// retryFilesOfFailedRuns makes each refused file due if its run has failed since its last attempt.
// It reports whether there is such a file.
func (w *watch) retryFilesOfFailedRuns() (due bool) {
	for _, d := range w.fileHistory.Dumps {
		if d.Awaits == "" || !w.volume.Has(d.Version) {
			continue
		}
		switch end := w.endOf(d.Awaits, d.Time); {
		case end.Failed:
			w.volume.Retry(d.Version, time.Now())
			due = true
		case !end.Pending:
			d.Awaits = ""
			w.fileHistory.update(d)
		}
	}
	return due
}
