// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"io/fs"
	"slices"
	"syscall"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashrun"
	"example.io/coredump/pkg/node/corequeue"
	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/util/duration"
)

// A core file and the exit of its container are one crash. The kernel finishes the file before the
// container ends, so they meet in this order:
//
//  1. A new file waits for corequeue.ExitWait before its upload.
//  2. The exit claims the last files of its run (claimFiles).
//  3. If the last one explains the exit, the exit saves that it is joined. The crash is then recorded
//     and reported, with the trace of the exit (join). All other files are uploaded alone.
//  4. The exit waits until the core is stored, without a time limit. If the file is lost, the exit
//     gets its own record, so that a pod cannot hide its crash (awaitCore).
//
// After a restart, a joined exit claims its files again, and continues at 4.

const (
	// verdictWait is the longest time for which a core file waits for the verdict about an exit,
	// which needs kube-apiserver.
	verdictWait = time.Minute
	// collectWait is the longest time for which an exit with a verdict waits for a core from an
	// emptyDir, because a pod can keep such a file open.
	collectWait = 15 * time.Minute
	// filesOfProcess is the number of cores that a process can leave; see Item.MarkDuplicate in
	// package corequeue.
	filesOfProcess = 2
)

// errJoined ends the steps of an exit after its core file has been stored.
var errJoined = errors.New("the record of a core file describes the exit")

// claims are the core files that an exit has claimed, but not offered yet. An exit has these
// states:
//
//	state     its job                         it ends
//	claiming  has claims without verdictTime  with the verdict, or after verdictWait with a file
//	deciding  has claims with verdictTime     when no file can follow, or after collectWait
//	joined    has an exits.Join, no claims    when its file is stored or lost
//	alone     has neither                     with its own record
type claims struct {
	files []claimedFile
	// searched is true if the dump directory has been searched.
	searched bool
	// verdictTime is the time at which the exit reached joinCoreFile with its verdict, or zero.
	verdictTime time.Time
}

// claimedFile is a core file with the time at which its process finished it.
type claimedFile struct {
	*corequeue.Item
	finished time.Time
}

// newClaims returns nil if no core file can explain an exit.
func newClaims(e *exits.Exit) *claims {
	if e.NoCores && e.Ending == "" && dumpsCore(e.Code) {
		return &claims{}
	}
	return nil
}

// dumpsCore reports whether an exit code stands for a signal that dumps core.
func dumpsCore(code int32) bool { return crash.IsFault(code) || code == 128+int32(syscall.SIGQUIT) }

// claimBeforeVerdict claims files while an exit waits for its verdict, and offers those that have
// waited too long.
func (h *Handler) claimBeforeVerdict(ctx context.Context, j *job) {
	if j.claims == nil || !j.claims.verdictTime.IsZero() {
		return
	}
	_ = h.claimFiles(ctx, j) // joinCoreFile tries again
	if files := j.claims.files; len(files) > 0 && time.Since(files[0].Found()) > verdictWait {
		j.offerClaims()
	}
}

// claimFiles claims the core files that the run of an exit has finished just before its end. With
// an error, a later call can find further ones.
func (h *Handler) claimFiles(ctx context.Context, j *job) (err error) {
	e := j.Exit
	from := duration.Later(e.Created, e.Finished.Add(-crashrun.ExitAfterDump))
	wanted := func(id string, finished time.Time) bool {
		own := e.Join != nil && e.Join.FileID == id
		free := own || !h.opts.Exits.IsJoined(id)
		return free && !finished.Before(from) && !finished.After(e.Finished)
	}
	claim := func(d corequeue.File, finished time.Time) {
		if f := h.opts.Queue.Claim(d); f != nil {
			j.claims.files = append(j.claims.files, claimedFile{f, finished})
		}
	}
	if h.opts.Files != nil && !j.claims.searched {
		var last []*dumpdir.Dump
		container := dumpdir.PathIdentity{Namespace: e.Namespace, Pod: e.Pod, Container: e.Name}
		last, err = h.opts.Files.HoldLast(ctx, container, filesOfProcess, func(d *dumpdir.Dump) bool {
			return wanted(d.ID(), d.Changed())
		})
		j.claims.searched = err == nil
		for _, d := range last {
			claim(d, d.Changed())
		}
	}
	names, listErr := h.opts.Spool.EntriesOf(e.PodUID)
	for _, name := range names {
		d, loadErr := h.loadCollected(ctx, name, func(entry *spool.Entry, c *publish.Crash) bool {
			// The collector can wait for the upload to remove an entry without a core, and the exit
			// waits for the collector.
			usable := entry.Has(spool.CoreFile) || e.Join != nil
			return usable && wanted(name, c.Time()) && slices.Contains(c.Meta.Collected.Writers, e.Name)
		})
		if d != nil {
			claim(d, d.finished)
		} else if !errors.Is(loadErr, fs.ErrNotExist) && !errors.Is(loadErr, spool.ErrRecord) {
			err = errors.Join(err, loadErr)
		}
	}
	return errors.Join(err, listErr)
}

// offerClaims offers the files that an exit has claimed. It claims no others afterwards.
func (j *job) offerClaims() {
	if j.claims == nil {
		return
	}
	for _, f := range slices.Backward(j.claims.files) {
		f.Offer()
	}
	j.claims = nil
}

// joinCoreFile joins an exit with its core file, if possible. It returns exits.ErrWaiting until the
// core is stored, and errJoined afterwards. It returns nil if the exit needs its own record.
func (h *Handler) joinCoreFile(ctx context.Context, j *job) error {
	if c := j.claims; c != nil {
		if c.verdictTime.IsZero() {
			c.verdictTime = time.Now()
		}
		// In this order, a core cannot be missed.
		collecting := j.Exit.Join == nil && h.opts.Collecting != nil && h.opts.Collecting(j.Exit.PodUID, j.Exit.Finished)
		incomplete := h.claimFiles(ctx, j) != nil || collecting
		if incomplete && time.Since(c.verdictTime) < collectWait {
			return exits.ErrWaiting
		}
		slices.SortStableFunc(c.files, func(a, b claimedFile) int { return a.finished.Compare(b.finished) })
		if j.Exit.Join == nil && len(c.files) > 0 {
			last := c.files[len(c.files)-1]
			if err := h.join(ctx, j, last.Item); err != nil {
				klog.FromContext(ctx).Error(err, "[coredump] Failed to join a core file with its exit; recording both",
					"dump", last.Path())
			}
		}
		h.applyJoin(j)
		j.offerClaims()
	}
	return h.awaitCore(ctx, j)
}

// join joins an exit with a file that explains it, and records and reports their crash.
func (h *Handler) join(ctx context.Context, j *job, f *corequeue.Item) error {
	core, err := f.Preview(func(d *v1alpha1.CoreDump) {
		ofFile := d.Spec.Capture.Identity
		j.Container.Fill(d)
		d.Spec.Capture.Identity = ofFile
		d.Spec.ClusterUID = j.ClusterUID
	}, j.LogTrace)
	if err != nil {
		return err
	}
	p := &core.Record.Spec.Process
	joined := publish.NewFile(core.ID, core.Record)
	joined.LogTrace = j.LogTrace
	if !joined.Container.Verified || !explains(p, j.Crash) {
		return nil
	}
	if usage := j.Exit.Memory; usage != nil && crash.KindOf(p.SignalName, core.Record.Status.Summary) == v1alpha1.ErrorHeapFull {
		p.Memory = &v1alpha1.CrashMemory{Limit: j.Exit.MemoryLimit, Samples: usage.Samples}
	}
	j.Exit.Identity = j.pod // with its confirmed settings
	join := exits.Join{FileID: f.ID(), DumpID: core.ID, Record: core.Record, Verdict: j.Verdict}
	if err := h.opts.Exits.Join(j.Exit, join); err != nil {
		return err
	}
	h.opts.Reporter.FileFound(joined)
	if err := h.opts.Recorder.AddFile(joined); err != nil {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to record a crash before its upload", "dump", f.Path())
	}
	return nil
}

// explains reports whether the process in a core file has caused an exit. The pod controls the
// file, so the record of the core must agree with the runtime, and must not hide a kill.
func explains(p *v1alpha1.Process, exit *publish.Crash) bool {
	e := exit.Exit
	end := exit.PodCrash().Spec.Process.Exit
	killed := end.Ending != "" || end.Reason == crash.OOMKilled
	inRun := !p.Time.Time.Before(e.Created.Truncate(time.Second)) && !p.Time.After(e.Finished)
	signal := e.Code - 128
	// The first process of a container ignores its own SIGABRT, so abort(3) ends it with a fault.
	// createdump of .NET has written the core before that.
	aborted := p.Signal == int32(syscall.SIGABRT) && signal == corefile.SIGSEGV
	sameSignal := p.Signal == signal || aborted
	return sameSignal && inRun && !killed
}

// applyJoin passes the join of an exit, if it has one, to the files that it has claimed.
func (h *Handler) applyJoin(j *job) {
	join := j.Exit.Join
	if join == nil {
		return
	}
	for _, f := range j.claims.files {
		if f.ID() != join.FileID {
			if hasProcess(f.Item, &join.Record.Spec.Process) {
				f.MarkDuplicate()
			}
			continue
		}
		joined := publish.NewFile(join.DumpID, join.Record)
		joined.LogTrace = j.LogTrace
		joined.Log = h.opts.Recorder.LogOf(j.Crash)
		f.Join(joined, j.Entry)
		j.coreFile = f.Item
	}
}

// hasProcess reports whether a file is known to contain a process of its run.
func hasProcess(f *corequeue.Item, p *v1alpha1.Process) bool {
	core, err := f.Preview(nil, nil)
	return err == nil && p.PID != 0 && core.Record.Spec.Process.PID == p.PID
}

// awaitCore returns the result of joinCoreFile. If the file of a joined exit is lost, it records
// that.
func (h *Handler) awaitCore(ctx context.Context, j *job) error {
	join := j.Exit.Join
	if join == nil {
		return nil
	}
	if j.coreFile != nil { // otherwise it was lost before a restart
		switch j.coreFile.Offer() {
		case corequeue.Stored:
			return errJoined
		case corequeue.Waiting, corequeue.Claimed, corequeue.Offered:
			return exits.ErrWaiting
		case corequeue.Lost:
		}
	}
	lost := publish.NewFile(join.DumpID, join.Record)
	lost.Outcome = &spool.Outcome{Suppressed: spool.ReasonFileChanged}
	if err := h.opts.Recorder.AddFile(lost); err != nil {
		klog.FromContext(ctx).Error(err, "[coredump] Failed to record that a core file is lost", "name", lost.Name())
	}
	return nil
}
