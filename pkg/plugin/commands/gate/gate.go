// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package gate contains the command gate, which checks whether the version of a workload that is
// being rolled out has new crashes.
package gate

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/symbolize"
	"example.io/coredump/pkg/util/duration"
)

// options are the flags of the command gate.
type options struct {
	selector    string
	since       string
	wait        time.Duration
	timeout     time.Duration
	failIfWorse bool
	exitCodes   bool
	output      string
	symbols     symbolize.Flags
}

// Command returns the command gate.
func Command(a *cli.App) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:   "gate WORKLOAD",
		Short: "Check in a pipeline whether a new version runs without new crashes",
		Long: "gate compares the crashes of the version that is being rolled out with the crashes of earlier versions. " +
			"It prints the result, and exits with one of these codes:\n" +
			"  0  the version has no new crash\n" +
			"  8  the version has a new crash, or a new crash loop\n" +
			"  1  gate cannot decide, and says why\n" +
			"  4  the new pods have not started, are blocked by an old one, or with --wait are not ready in time\n" +
			"All other codes mean that gate could not check the version.\n\n" +
			"With --wait, gate ends as soon as the version fails, and passes when all new pods have been ready for that time. " +
			"Without it, gate checks once. Right after a change of the workload, use --wait.\n\n" +
			"One new panic, uncaught exception, OOM kill or signal such as SIGSEGV fails the check. " +
			"A panic or exception passes if its pod was being deleted. " +
			"Other exits and failed probes count only in a crash loop. " +
			"A crash passes if the workload has already run with it for a day, or for four days if it is frequent. " +
			"The manual has the exact rules, in \"Rules of gate\".\n\n" +
			"WORKLOAD is deployment/NAME, statefulset/NAME, daemonset/NAME, or rollout/NAME for Argo Rollouts. " +
			"The kind is optional, and a crash group, a pod or a crash stands for its workload. You need the ClusterRole view.",
		Example: "  kubectl set image deployment/checkout app=example.com/checkout:1.1.0 -n shop\n" +
			"  kubectl coredump gate deployment/checkout -n shop --wait=5m",
		ValidArgsFunction: cluster.Complete(a, cluster.WorkloadNames),
		Args:              o.checkArguments,
		RunE:              cluster.Run(a, o.run),
	}
	f := cmd.Flags()
	f.StringVarP(&o.selector, "selector", "l", "", "instead of WORKLOAD, the workload of the pods with these labels, for example app=checkout")
	f.StringVar(&o.since, "since", "",
		"only crashes within this duration (10m), or since this time (RFC 3339); by default since the beginning of the rollout")
	f.DurationVar(&o.wait, "wait", 0, "watch until the version fails, or until the new pods have run for this time")
	f.DurationVar(&o.timeout, "timeout", 10*time.Minute,
		"with --wait, exit with 4 if the new pods are not ready after this time; 0 for no limit")
	f.BoolVar(&o.failIfWorse, "fail-if-worse", false, "also exit with 8 if a known crash happens 5 times or more, at 10 times the rate of its worst day")
	f.BoolVar(&o.exitCodes, "exit-codes", false,
		"also count each recorded exit code and failed probe, even without a crash loop")
	f.StringVarP(&o.output, "output", "o", "", "output format: json")
	o.symbols.Decisive = true
	o.symbols.Add(f)
	cli.LimitFlag(cmd, "output", []string{"json"})
	return cmd
}

func (o *options) checkArguments(cmd *cobra.Command, args []string) error {
	if o.wait < 0 || o.timeout < 0 {
		return cli.Usagef("--wait and --timeout must not be negative")
	}
	if o.wait == 0 && cmd.Flags().Changed("timeout") {
		return cli.Usagef("--timeout requires --wait")
	}
	if len(args) > 1 || (len(args) == 0) == (strings.TrimSpace(o.selector) == "") {
		return cli.Usagef("specify one workload, for example deployment/checkout, or else --selector")
	}
	return nil
}

// run checks a workload and prints the result. It returns an error unless the version has no
// new crash.
func (o *options) run(ctx context.Context, s *cluster.Session, args []string) error {
	workload, err := findWorkload(ctx, s, o.selector, args)
	if err != nil {
		return err
	}
	if _, err := cli.ParseSince(o.since, s.Now()); err != nil { // also if the server is unreachable
		return err
	}
	resolver, err := o.symbols.Open(s.App.ErrOut, "")
	if err != nil {
		return err
	}
	defer resolver.Close()
	if err := s.RequirePermissions(ctx, s.Namespace, cluster.VersionsPermission, cluster.ListPermission); err != nil {
		return err
	}
	since, err := parseSince(o.since, s.Now())
	if err != nil {
		return err
	}
	if ahead := s.Now().Sub(s.App.Now()); o.since != "" && ahead > time.Minute { // a proxy can replace the time
		fmt.Fprintf(s.App.ErrOut, "warning: the clock of the server is %s ahead of the local one; "+
			"if it is also ahead of the nodes, --since hides crashes\n", duration.Words(ahead))
	}
	look := func(ctx context.Context) (*check, error) {
		c, err := read(ctx, s, workload, o.wait > 0)
		if err != nil {
			return nil, err
		}
		c.since = since
		c.waits = o.wait > 0
		c.exitCodes = o.exitCodes
		c.joinBuilds(func(g *v1alpha1.CrashGroup) *v1alpha1.PodCrash { return resolver.Group(ctx, s, g) })
		return c, nil
	}
	r, err := o.await(ctx, s, workload, look)
	if cli.ExitCode(ctx, err) == cli.ExitNotFound {
		if unknown := unknownName(ctx, s, workload); unknown != nil {
			return unknown
		}
		name := cmp.Or(cmp.Or(r, &Result{}).unreadyPod, workload)
		return fmt.Errorf("%w%s", err, withHint(whyNotReady(ctx, s, name), name, s.App.Scope(s.Namespace)))
	} else if err != nil {
		return err
	}
	return o.report(ctx, s, r)
}

// report prints a result, and returns its exit code as an error.
func (o *options) report(ctx context.Context, s *cluster.Session, r *Result) (err error) {
	fmt.Fprint(s.App.ErrOut, cli.Enclose("", r.unread, "\n"))
	code := r.exitCode(o.failIfWorse)
	if code == cli.ExitNotFound && r.NotStarted {
		r.NotStartedReason = whyNotReady(ctx, s, r.unreadyPod)
	}
	if o.output != "" {
		err = cli.Marshal(s.App.Out, r, o.output)
	} else {
		err = s.App.Print(func(w io.Writer) { printResult(w, r, s.App.Scope(s.Namespace)) })
	}
	if err == nil && code != 0 {
		return cli.Exit(code)
	}
	return err
}

// parseSince returns the time of the flag --since. now is the time of the server, because a local
// clock that is ahead would hide the newest crashes.
func parseSince(flag string, now time.Time) (time.Time, error) {
	since, err := cli.ParseSince(flag, now)
	if ahead := since.Sub(now); ahead > time.Second { // now is rounded down
		return since, cli.Usagef("--since is %s in the future of the cluster: specify a duration, or a past time with its time zone", duration.Words(ahead))
	}
	return since, err
}
