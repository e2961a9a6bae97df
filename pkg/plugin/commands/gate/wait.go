// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package gate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"example.io/coredump/pkg/crash/crashgroup"
	"example.io/coredump/pkg/crash/crashversion"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/duration"
)

// patience is the time for which --wait continues without sufficient evidence. A record arrives
// some seconds after its crash, and further crashes can prove that it is new.
const patience = time.Minute

// explainInterval is the least time between two calls of whyNotReady, which lists a namespace.
const explainInterval = 30 * time.Second

// maxServerErrors is the number of successive checks with the status 500 that --wait survives.
const maxServerErrors = 3

// watch is the state of --wait. Its times are from the server.
type watch struct {
	*options
	began time.Time
	// first is the result of the first check.
	first *Result
	// running is the time since which all new pods run, and unclear that since which the evidence
	// is not sufficient. Both are zero otherwise.
	running, unclear time.Time
	// lastReady is the time of the last check at which all new pods ran.
	lastReady time.Time
	// explained is the time of the last call of whyNotReady, and said are the last printed reasons.
	explained time.Time
	said      []string
}

// reader reads what a check needs from the cluster.
type reader func(context.Context) (*check, error)

// await returns the result of a check. With --wait, it repeats the check until that is final.
// With an error, the result is from the last check, or nil if that has failed.
func (o *options) await(ctx context.Context, s *cluster.Session, workload string, look reader) (*Result, error) {
	if o.wait == 0 {
		c, err := look(ctx)
		if err != nil {
			return nil, err
		}
		return c.result(), nil
	}
	if o.timeout > 0 { // no check ends the wait while the server is unreachable
		var cancel context.CancelFunc
		unreachable := cli.Errorf(cli.ExitIncomplete, "the server has not responded within --timeout and --wait")
		ctx, cancel = context.WithTimeoutCause(ctx, o.timeout+o.wait+4*patience, unreachable)
		defer cancel()
	}
	fmt.Fprintf(s.App.ErrOut, "Waiting until the new pods have run for %s.\n", duration.Words(o.wait))
	w := &watch{options: o, began: s.Now()}
	var r *Result
	serverErrors := 0
	err := s.App.Poll(ctx, 2*s.App.PollInterval, func(ctx context.Context) (bool, error) {
		c, err := look(ctx)
		if cli.HTTPStatus(err) == http.StatusInternalServerError && serverErrors < maxServerErrors {
			serverErrors++
			fmt.Fprintln(s.App.ErrOut, "retrying:", cli.Message(err))
			return false, nil
		}
		serverErrors = 0
		if err == nil {
			r = c.result()
			final, err := w.isFinal(s.App.ErrOut, c, r)
			if waitsForPods := !final && err == nil && w.running.IsZero(); waitsForPods {
				w.explain(ctx, s, r.unreadyPod)
			}
			return final, err
		}
		r = nil
		if cli.ExitCode(ctx, err) == cli.ExitNotFound && !w.timedOut(s.Now()) {
			w.say(s.App.ErrOut, cli.Message(err))
			w.explain(ctx, s, workload)
			w.running = time.Time{}
			return false, nil
		}
		return false, err
	})
	return r, err
}

// explain prints why a pod or a workload is not ready, at most once in explainInterval.
func (w *watch) explain(ctx context.Context, s *cluster.Session, name string) {
	if name != "" && s.Now().Sub(w.explained) >= explainInterval {
		w.explained = s.Now()
		w.say(s.App.ErrOut, whyNotReady(ctx, s, name))
	}
}

// say prints a reason for waiting, unless it is a recent one. The kubelet alternates between some.
func (w *watch) say(out io.Writer, reason string) {
	const recent = 10
	if reason != "" && !slices.Contains(w.said, reason) {
		w.said = append(w.said[max(len(w.said)-recent, 0):], reason)
		fmt.Fprintln(out, "waiting:", reason)
	}
}

func (w *watch) timedOut(now time.Time) bool { return w.timeout > 0 && now.Sub(w.began) >= w.timeout }

// isFinal reports whether the command ends with a result. Pods that start after --timeout do not
// prolong the time, so that it also ends while a workload is scaled up. The first state that fits
// a check applies:
//
//	state      meaning                            the command ends
//	replaced   Another version is rolled out.     at once, with an error
//	failed     The result fails the rollout.      at once
//	unclear    The evidence is not sufficient.    patience after w.unclear
//	running    All new pods run.                  --wait after w.running; later if a container
//	                                              can fail again, and with an error if no pod
//	                                              has stayed ready
//	relapsed   A pod does not run, but all did    with an error, --wait and patience after
//	           at --timeout or later.             w.running
//	waiting    A pod does not run.                with an error, --timeout after w.began, and
//	                                              at least twice patience after w.lastReady
//
// A stuck pod counts as one that does not run, but the command then ends with the result.
func (w *watch) isFinal(out io.Writer, c *check, r *Result) (bool, error) {
	w.first = cmp.Or(w.first, r)
	if r.Workload == w.first.Workload && r.Revision != w.first.Revision {
		return false, fmt.Errorf("%s has replaced %s during the check", crashversion.WithNoun(r.DisplayName), w.first.DisplayName)
	}
	switch r.exitCode(w.failIfWorse) {
	case cli.ExitNewCrash:
		return true, nil
	case cli.ExitOther:
		w.unclear = cmp.Or(w.unclear, c.now)
		return c.now.Sub(w.unclear) >= patience, nil
	}
	w.unclear = time.Time{}
	first, since := c.runningSince(r)
	if !w.timedOut(c.now) || w.running.IsZero() {
		w.running = since
	}
	if !since.IsZero() {
		w.lastReady = c.now
		over := c.now.Sub(w.running) >= w.wait
		if over && c.now.Sub(first) < w.wait {
			return false, cli.NotFoundf("no new pod of %s has stayed ready for %s", r.Workload, duration.Words(w.wait))
		}
		if e := c.mayContinue(); over && e != nil {
			return false, w.awaitRecovery(out, c, e)
		}
		return over, nil
	}
	canRecover := c.now.Sub(w.running) < w.wait+patience
	if w.running.IsZero() { // a further pod can have been added just before the timeout
		canRecover = c.now.Sub(w.lastReady) <= 2*patience
	}
	if r.StuckPods != nil {
		w.say(out, cli.Line(r.notReached()))
		return w.timedOut(c.now) && !canRecover, nil
	}
	if w.timedOut(c.now) && !canRecover {
		waited := duration.Words(c.now.Sub(w.began))
		return false, cli.NotFoundf("not all new pods of %s are ready after %s", r.Workload, waited)
	}
	return false, nil
}

// awaitRecovery says that the command waits for the container of an end. It returns an error if
// there is no time left, which is only after the shortest recovery.
func (w *watch) awaitRecovery(out io.Writer, c *check, e *end) error {
	if w.timedOut(c.now.Add(-w.wait - 3*patience)) {
		return cli.NotFoundf("%s has not recovered in time: %s", c.workload.Name, c.describeEnd(e))
	}
	w.say(out, cli.Line(fmt.Sprintf("container %s of pod %s has restarted, and can fail again", e.Container, e.Pod.Name)))
	return nil
}

// runningSince returns the times since which the first pod and all pods of the version run, or zero
// times if one does not. All crashes in r must be known. These do not restart the time, which could
// otherwise never end.
func (c *check) runningSince(r *Result) (first, all time.Time) {
	if r.NotStarted || r.StuckPods != nil { // even with a known loop of an init container
		return first, all
	}
	for i := range c.pods {
		p := &c.pods[i]
		if isOver(p) {
			continue
		}
		start := readySince(p)
		if start.IsZero() && !onlyLoops(p) {
			return start, start
		}
		for j := range c.crashes {
			pc := &c.crashes[j]
			known := func(found Crash) bool { return found.Group == crashgroup.Name(pc) }
			if at := pc.Spec.Process.Time.Time; pc.Spec.PodUID == string(p.UID) && slices.ContainsFunc(r.Crashes, known) {
				start = duration.Earlier(cmp.Or(start, at), at)
			}
		}
		if start.IsZero() {
			return start, start
		}
		start = duration.Later(start, p.CreationTimestamp.Time) // a node's clock can be slow
		first = duration.Earlier(cmp.Or(first, start), start)
		all = duration.Later(all, start)
	}
	return first, all
}

// onlyLoops reports whether crash loops explain why a pod is not ready. That of an init container
// keeps all other containers from starting.
func onlyLoops(p *corev1.Pod) bool {
	loops := func(s corev1.ContainerStatus) bool { return loopFailures(p, &s) > 0 }
	stuck := func(s corev1.ContainerStatus) bool { return !s.Ready && !loops(s) }
	if slices.ContainsFunc(p.Status.InitContainerStatuses, loops) {
		return true
	}
	all := p.Status.ContainerStatuses
	return slices.ContainsFunc(all, loops) && !slices.ContainsFunc(all, stuck)
}

// readySince returns the time since which all containers of a pod are ready, or the zero time.
func readySince(p *corev1.Pod) (since time.Time) {
	for _, s := range p.Status.ContainerStatuses {
		if !s.Ready || s.State.Running == nil {
			return time.Time{}
		}
		since = duration.Later(since, s.State.Running.StartedAt.Time)
	}
	for _, condition := range p.Status.Conditions {
		switch {
		case condition.Type != corev1.ContainersReady: // it includes sidecars
		case condition.Status != corev1.ConditionTrue:
			return time.Time{}
		default:
			since = duration.Later(since, condition.LastTransitionTime.Time)
		}
	}
	return since
}
