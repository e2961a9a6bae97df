// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package pipeline

import (
	"context"
	"errors"
	"io/fs"
	"time"

	"k8s.io/klog/v2"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/crashrun"
	"example.io/coredump/pkg/crash/lastwords"
	"example.io/coredump/pkg/crash/podexit"
	"example.io/coredump/pkg/node/linux/cgroup"
	"example.io/coredump/pkg/node/pod/exits"
	"example.io/coredump/pkg/node/pod/identity"
	"example.io/coredump/pkg/node/pod/memoryusage"
	"example.io/coredump/pkg/node/publish"
	"example.io/coredump/pkg/node/spool"
	"example.io/coredump/pkg/util/duration"
)

// Exited returns the attempt for a container that has ended. It is the argument of
// exits.Watcher.Run. It runs the steps if podexit.Judge finds a crash.
func (h *Handler) Exited(e *exits.Exit) exits.Attempt {
	e.NoCores = e.NoCores || h.opts.Kernel.LacksCores()
	e.ModeNone = h.opts.ModeNone
	j := &job{Crash: publish.NewExit(e), pod: e.Identity, claims: newClaims(e)}
	verdict := podexit.Verdict{Needs: podexit.NeedsStatus}
	conclude := func(v podexit.Verdict) {
		verdict = v
		h.opts.Exits.NoteVerdict(e, v)
		if v.IsCrash() {
			j.SetVerdict(v)
		}
	}
	if e.Join != nil { // before a restart
		j.Container = e.Identity
		conclude(e.Join.Verdict)
	}
	return func(ctx context.Context) error {
		h.claimBeforeVerdict(ctx, j)
		if verdict.Needs != "" {
			v, err := h.collect(ctx, j)
			if err != nil {
				return err
			}
			conclude(v)
		}
		if verdict.IsCrash() {
			switch err := h.run(ctx, exited, j); {
			case errors.Is(err, errOptedOut):
				verdict = podexit.Verdict{Why: podexit.OptedOut}
			case errors.Is(err, errJoined):
				verdict = podexit.Verdict{Why: podexit.HasCore}
			default:
				return err
			}
		}
		j.offerClaims()
		h.opts.Reporter.Unrecorded(verdict.Why)
		return nil
	}
}

// collect collects the evidence about an exit until its verdict is final, or an error occurs.
func (h *Handler) collect(ctx context.Context, j *job) (podexit.Verdict, error) {
	e := j.Exit
	v := podexit.Judge(&e.Evidence, time.Now())
	if e.Status != nil { // it is from an earlier attempt
		v = podexit.Verdict{Needs: podexit.NeedsStatus}
	}
	for ; ; v = podexit.Judge(&e.Evidence, time.Now()) {
		var err error
		switch v.Needs {
		case podexit.NeedsStatus:
			err = h.observe(ctx, j)
		case podexit.NeedsLog:
			err = h.readExitLog(ctx, j)
		case podexit.NeedsEvents:
			err = h.opts.Exits.ReadEvents(ctx, e)
		case podexit.NeedsJob:
			err = h.opts.Exits.ReadJob(ctx, e)
		case podexit.NeedsTime:
			err = exits.ErrWaiting
		default:
			return v, nil
		}
		if err != nil {
			return v, err
		}
	}
}

// observe identifies the pod of an exit, and updates its status. If that fails, it reads the log in
// advance, because the kubelet can remove the log soon.
func (h *Handler) observe(ctx context.Context, j *job) (err error) {
	e := j.Exit
	if e.Code == 0 { // rarely a crash, and then the step confirm reports the wait
		ctx = identity.WithoutCrash(ctx)
	}
	if e.Log == nil {
		h.readKills(ctx, e)
	}
	err = h.identify(ctx, j)
	e.Identity = j.pod
	e.OptedOut = errors.Is(err, errOptedOut)
	e.Unidentified = err == nil && !j.Container.Verified
	if e.OptedOut || e.Unidentified {
		return nil
	}
	if err == nil && !e.Dumped {
		e.DumpTime, err = h.lastDump(e)
		e.Dumped = !e.DumpTime.IsZero()
	}
	if err == nil {
		err = h.opts.Exits.Observe(ctx, e)
	}
	if err != nil && e.Log == nil && h.opts.Admitter.CaptureEnabled(j.pod.AdmissionPod()) {
		return errors.Join(err, h.readExitLog(ctx, j))
	}
	return err
}

// noteCrash saves that a process of a container has crashed, before the entry is removed.
func (h *Handler) noteCrash(ctx context.Context, j *job) error {
	if h.opts.Exits == nil {
		return nil
	}
	if id, at, ok := released(j.Crash); ok && !j.IsManual(j.pod.Exec) {
		add := h.opts.Exits.AddCrash
		if j.IsIncidental(j.pod.Exec) {
			add = h.opts.Exits.AddIncidentalCrash
		}
		if err := add(id.ContainerID, at); err != nil {
			klog.FromContext(ctx).Error(err, "[coredump] Failed to save a crash; its container may get a second record", "dump", j.Entry)
		}
	}
	return nil
}

// released returns the container of a crashed process, and when the kernel has released the
// process. ok is false for snapshots, outside of containers, and for a dump that may be forged.
func released(c *publish.Crash) (id cgroup.ID, at time.Time, ok bool) {
	id, err := cgroup.Parse(c.Meta.Cgroup)
	at = time.Now()
	if c.Outcome != nil {
		at = duration.Later(c.ExactTime(), c.Time().Add(time.Duration(c.Outcome.HoldMicros)*time.Microsecond))
	}
	return id, at, err == nil && !c.Meta.Snapshot && !c.Meta.Untrusted
}

// lastDump returns the time of the last dump in the container just before its end, or zero. That
// crash has the record, which is hidden if the process was privileged. A process of kubectl exec
// does not count, and another incidental one only if the exit code shows a core.
func (h *Handler) lastDump(exit *exits.Exit) (last time.Time, err error) {
	if exit.Ending == v1alpha1.EndingWorkerKilled {
		return last, nil
	}
	recent := func(at time.Time) bool { return crashrun.SoonAfterDump(at, exit.Finished) }
	bySignal := crash.ExitSignal(exit.Code).Fatal()
	use := exit.Identity.Exec
	// In this order, an entry cannot be missed: noteCrash precedes its removal.
	names, err := h.opts.Spool.EntriesOf(exit.PodUID)
	if err != nil {
		return last, err
	}
	for _, name := range names {
		err := h.withEntry(name, func(e *spool.Entry) error {
			c, err := publish.LoadOutline(e)
			if err != nil {
				return err
			}
			if c.Meta.Signal == 0 { // in mode socket, only the core has it
				c.Trace = publish.LoadStacks(e)
			}
			switch id, at, ok := released(c); {
			case !ok, id != exit.ID, !recent(at), c.IsManual(use), c.IsIncidental(use) && !bySignal:
			case c.Outcome == nil: // the time of the release is not saved yet
				last = duration.Later(last, c.ExactTime())
			default:
				last = duration.Later(last, at)
			}
			return nil
		})
		if err != nil && !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, spool.ErrRecord) {
			return time.Time{}, err
		}
	}
	saved := h.opts.Exits.LastCause
	if bySignal {
		saved = h.opts.Exits.LastCrash
	}
	if at := saved(exit.ContainerID); recent(at) {
		last = duration.Later(last, at)
	}
	return last, nil
}

// readKills adds what the cgroups show about OOM kills at an exit. They change while it waits.
func (h *Handler) readKills(ctx context.Context, e *exits.Exit) {
	mayBeOOMKill := e.Reason == crash.OOMKilled || e.Code == lastwords.Killed
	if mayBeOOMKill && e.PodMemory == nil {
		e.PodMemory = h.opts.Memory.PodMemory(e.PodUID, h.opts.Exits.OtherNames(e), e.Finished, e.MemoryLimit)
	}
	mayLackMemory := e.Ending == v1alpha1.EndingStartFailed || e.Ending == "" && mayBeOOMKill
	if mayLackMemory && e.Leftover == 0 {
		e.Leftover = h.opts.Memory.Leftover(e.ID, e.MemoryLimit)
	}
	if e.Ending != "" {
		return
	}
	switch h.opts.Memory.Kill(e.ID, e.Finished, e.MemoryLimit) {
	case memoryusage.KillRecent:
		e.KernelReason = crash.OOMKilled
	case memoryusage.KillInPod:
		if e.Code == lastwords.Killed && !h.opts.Exits.OthersKilled(ctx, e, e.Finished.Add(-memoryusage.KillTime)) {
			e.KernelReason = crash.OOMKilled
		}
	case memoryusage.KillEarlier:
		e.SurvivedKills = true
	case memoryusage.KillOnlyEarlier:
		e.KernelReason = "Error"
	case memoryusage.KillUnknown:
	}
}

// reportExit reports an exit. It follows the record, after which no step can fail.
func (h *Handler) reportExit(ctx context.Context, j *job) error {
	h.opts.Reporter.Exited(ctx, j.Crash)
	return nil
}
