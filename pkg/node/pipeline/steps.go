// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"io/fs"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/node/corequeue"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
)

// moment is a set of occasions on which steps run.
type moment int

const (
	// dropped and kept are right after the decision, usually while the kernel holds the process.
	dropped moment = 1 << iota
	kept
	// traced is when the search for the stack traces has ended, usually while the core is copied.
	traced
	// repeated replaces traced if the core is not kept.
	repeated
	// scanned is when a scan finds the finished entry.
	scanned
	// exited is when podexit.Judge has found that the end of a container is a crash. There is no
	// entry.
	exited
)

// steps completes a crash after the decision, in this order. A crash runs each step as early as it
// can, and does not wait for those of an earlier moment. The scan runs all steps of a crash, so any
// finished entry is enough: the node handler may have been killed or absent before. What needs the
// files of the process is not a step: see trace.go, modules.go and copy.go. A core file runs few or
// no steps; see the table in pkg/node/doc.go.
//
// Most steps leave a file in the entry, and do nothing if it exists. After an error, the next scan
// begins again with the first step. The steps of an exit keep their results in the job, and begin
// again after a pause.
var steps = []struct {
	run func(*Handler, context.Context, *job) error
	at  moment
}{
	{(*Handler).identify, dropped | kept | traced | repeated | scanned}, // identity.json
	{(*Handler).noteCrash, scanned},
	{(*Handler).applyLimits, scanned},
	{(*Handler).gatherContext, kept | scanned}, // context/pod.json and others
	{(*Handler).identifyCluster, traced | scanned | exited},
	{(*Handler).loadStacks, traced | repeated | scanned}, // context/stacks.json
	{(*Handler).readLog, traced | repeated | scanned},    // logtrace.json
	{(*Handler).readMemory, traced | repeated | scanned}, // memory.json
	{(*Handler).linkSnapshot, traced | repeated | scanned | exited},
	{(*Handler).confirm, traced | exited}, // in a scan, identify runs it
	{(*Handler).joinCoreFile, exited},
	{(*Handler).report, scanned},                   // told
	{(*Handler).record, traced | scanned | exited}, // recorded
	{(*Handler).reportExit, exited},
	{(*Handler).planLaterLog, scanned}, // context/log.txt
	{(*Handler).offer, scanned},
}

// job is one run of the steps for a crash.
type job struct {
	// Crash is the description that the steps complete.
	*publish.Crash
	// entry is nil for an exit.
	entry *spool.Entry
	// attempt identifies the process, if the entry does not contain its identity.
	attempt identity.Attempt
	// pod is the container of the process. Unlike Container, it is also set if the users of the pod
	// must not see the crash.
	pod identity.Container
	// dump is what earlier scans have done with the entry. It is nil outside a scan.
	dump *dump
	// claims is nil unless the job is for an exit that can still find its core file. coreFile is
	// the file with which it is joined, or nil.
	claims   *claims
	coreFile *corequeue.Item
	// again is true if a step has failed, but the upload must not wait for it. The next scan tries
	// again.
	again bool
}

// inScan reports whether a scan has found the finished entry of the job. Otherwise the job belongs
// to a capture in progress, to an exit, or to a core from a volume.
func (j *job) inScan() bool { return j.dump != nil }

// runSteps runs the steps of a moment for an entry, until one fails.
func (h *Handler) runSteps(ctx context.Context, at moment, entry string, j *job) error {
	return h.withEntry(entry, func(e *spool.Entry) (err error) {
		j.entry = e
		if j.Crash, err = publish.LoadOutline(e); err == nil && at == scanned && j.Outcome == nil {
			return fs.ErrNotExist // the entry is being removed
		}
		if err != nil {
			return err
		}
		return h.run(ctx, at, j)
	})
}

// run runs the steps of a moment for a job, until one fails.
func (h *Handler) run(ctx context.Context, at moment, j *job) (err error) {
	for _, step := range steps {
		if err == nil && step.at&at != 0 {
			err = step.run(h, ctx, j)
		}
	}
	return err
}

// loadStacks reads the stack traces. They can be large, so it waits until the pod is identified.
// The container then determines the roles of their frames.
func (*Handler) loadStacks(_ context.Context, j *job) error {
	j.LoadRest(j.entry)
	j.Identify(j.Container)
	return nil
}

// reportedFile marks an entry that was reported. Its name is that of the released versions.
const reportedFile = "told"

// report reports a crash once. It marks the entry on the disk and in memory, because the disk may
// be full.
func (h *Handler) report(ctx context.Context, j *job) error {
	before := j.dump.reported || j.entry.Has(reportedFile)
	j.dump.reported = true
	if before {
		return nil
	}
	pod := j.Container.AdmissionPod()
	switch {
	case j.Outcome.Answered, j.Suppressed() == spool.ReasonOptedOut, j.Suppressed() == spool.ReasonUlimit:
		// The decision has counted it, or such a crash does not count.
	case j.Outcome.Provisional:
		pod.Container = crashedContainer(j.Meta, j.Container)
		h.opts.Admitter.Count(pod, *j.Outcome)
	default:
		h.opts.Admitter.CountUnanswered(pod, *j.Outcome)
	}
	h.opts.Reporter.CaptureEnded(ctx, j.Crash, h.opts.Admitter.Counts(pod))
	if err := j.entry.WriteFile(reportedFile, nil); err != nil && !errors.Is(err, fs.ErrNotExist) {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to save that this dump was reported; its Events may repeat after a restart",
			"dump", j.Entry)
	}
	return nil
}

// record records a crash. If there is no core, that removes the entry.
func (h *Handler) record(ctx context.Context, j *job) error {
	if j.Suppressed() != "" && !j.inScan() {
		return nil // the scan reports the crash first
	}
	err := h.opts.Recorder.Add(ctx, j.entry, j.Crash)
	if err == nil || j.Suppressed() != "" || j.Exit != nil || errors.Is(err, fs.ErrNotExist) {
		return err
	}
	klog.FromContext(ctx).Error(err, "[coredump] Failed to record a crash; will retry", "dump", j.Entry)
	j.again = true // uploads must not wait, because they create free space
	return nil
}

// offer offers a dump for upload. After a direct upload, it only removes the entry.
func (h *Handler) offer(_ context.Context, j *job) error {
	if j.Outcome.Stored {
		return (&file{opts: &h.opts, entry: j.entry, crash: j.Crash}).Remove()
	}
	if j.Suppressed() == "" {
		j.dump.result.Store(&result{container: j.Container, clusterUID: j.ClusterUID, laterLog: j.dump.laterLog})
		j.dump.done = !j.again
		h.opts.Pool.Offer(j.dump)
	}
	return nil
}
