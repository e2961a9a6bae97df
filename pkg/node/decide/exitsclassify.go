// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package decide

import (
	"context"
	"slices"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/node/pod/exits"
)

// stopErrors are the errors that runtimes print after a stop signal: Python and Ruby after SIGINT,
// Go after SIGQUIT, and Ruby after others.
var stopErrors = []string{"KeyboardInterrupt", "Interrupt", "SIGQUIT", "SignalException"}

// skipSuccess ends the steps before the log is read if the exit code is 0, and neither a loop nor a
// probe can have caused it.
func (h *Handler) skipSuccess(_ context.Context, j *job) error {
	if !j.Container.Verified {
		return errNoCrash
	}
	h.opts.Exits.FindRole(j.Exit)
	if j.Exit.Code == 0 && !h.isFailure(j) && !j.Exit.CanBeProbeKill() {
		return errNoCrash
	}
	return nil
}

// isFailure reports whether an exit that is no stop is a crash, and not the result of a task.
func (h *Handler) isFailure(j *job) bool {
	switch e := j.Exit; {
	case e.NamesProbe():
		return true
	case e.Code == 0:
		loops := e.Ending.ByKubelet() || h.opts.Exits.InLoop(e)
		return loops && j.Container.Restarts && !e.Init
	case j.Container.Restarts, e.MustSucceed:
		return true
	case j.OnlyExits && crash.IsFault(e.Code): // in other modes, the kernel reports it
		return true
	case e.Ending == v1alpha1.EndingStartFailed:
		return !e.Helper
	}
	// A task that fails after an OOM kill can have failed because of it.
	return j.Exit.Reason == exits.OOMKilled || j.PodCrash().Status.Summary.ErrorKind != v1alpha1.ErrorExit
}

// classify ends the steps if an exit is an ordinary stop, or the result of a task. Uncaught errors,
// except for stopErrors, and OOM kills are always crashes.
func (h *Handler) classify(ctx context.Context, j *job) error {
	s := j.PodCrash().Status.Summary
	interrupted := slices.Contains(stopErrors, s.Code)
	if s.ErrorKind != v1alpha1.ErrorExit && !s.Logged && !interrupted {
		return nil
	}
	if !h.isFailure(j) && !j.Exit.CanBeProbeKill() {
		return errNoCrash
	}
	isStop := h.opts.Exits.Stopped
	byUser := interrupted && !j.Exit.MustSucceed // as with Ctrl+C in kubectl run
	if !j.Container.Restarts && !j.Exit.Helper && !byUser {
		isStop = h.opts.Exits.TaskStopped
	} else if j.Container.Terminating {
		return errNoCrash
	}
	stopped, err := isStop(ctx, j.Exit)
	if stopped {
		return errNoCrash
	}
	return err
}

// findProbe finds out whether a probe has ended the container, and ends the steps if only that
// would have made the exit a crash. It follows classify, so that stops cause no requests.
func (h *Handler) findProbe(ctx context.Context, j *job) error {
	uncaught := j.LogTrace != nil && !j.LogTrace.Logged
	logged := j.LogTrace != nil || j.Words.Class != ""
	if err := h.opts.Exits.FindProbe(ctx, j.Exit, uncaught, logged); err != nil {
		return err
	}
	if j.Exit.Ending.ByKubelet() {
		j.SetLog(j.Log)
	}
	if !h.isFailure(j) {
		return errNoCrash
	}
	return nil
}
