// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package snapshot contains the command snapshot, which requests a snapshot of a running process.
package snapshot

import (
	"context"
	"io"
	"time"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/commands/info"
)

// exactPause is the cost of --exact: the node reads all memory again while the process is stopped.
const exactPause = "about 0.3s for each GiB of memory in use"

// options are the flags of the command snapshot.
type options struct {
	filter      cluster.Filter
	output      cli.Output
	container   string
	whenUnready bool
	exact       bool
	timeout     time.Duration
}

// Command returns the command snapshot.
func Command(a *cli.App) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:   "snapshot NAME",
		Short: "Show what a running process does, and store its core dump",
		Long: "snapshot prints the stacks of all threads of a running process, which stops briefly and then continues. " +
			"Its core is stored like the core of a crash, for info, download and debug.\n\n" +
			"The node copies the memory while the process runs, and corrects the copy in a second stop of at most 500ms. " +
			"That can be too short for 1 GiB. The core is then not exact: its memory is from different moments. " +
			"With --exact, the process stops as long as necessary, " + exactPause + ". Its probes and clients can time out meanwhile. " +
			"The limit is 30s plus 5s for each GiB.\n\n" +
			"Even a smaller core can be inexact on a slow or busy node, " +
			"with thousands of threads or mappings, " +
			"and for memory that is shared with a parent process. Each 100 GiB of unused but accessible memory takes as long as 3 GiB in use. " +
			"If other processes change shared memory during the stop, only the private memory is exact, even with --exact.\n\n" +
			"The core omits what the kernel omits after a crash: memory with MADV_DONTDUMP, device memory, what coredump_filter excludes, " +
			"and what a protection key hides from the main thread. It also omits pages of files on volumes that are not loaded. " +
			"A thread that waits for a disk, or is frozen with cgroup v1, has only a few registers and its innermost function. " +
			"One that gets no CPU time during the stop has none.\n\n" +
			"After the stacks, snapshot waits five seconds for the core, or with --exact up to --timeout. " +
			"If the core is truncated, missing or not exact, it says so on standard error, and still exits with 0.\n\n" +
			"NAME is a running pod, a workload such as deployment/NAME, or a crash group for its workload. --selector selects pods by their labels. " +
			"Of several pods, snapshot selects one that is not ready, if there is one, and prints its name.\n\n" +
			"With --output, snapshot prints the PodCrash that describes the snapshot.\n\n" +
			"If a container has several processes, snapshot selects the one that uses the most memory without mapped files. " +
			"For Go and Python, it also shows the functions or variables that hold this memory.\n\n" +
			"With --when-unready, the node takes the snapshot when the container stops being ready, before the liveness probe ends it. " +
			"That also works if you interrupt this command. " +
			"If both probes fail at the same time, the snapshot still has the grace period of the pod, unless the program ends on SIGTERM. " +
			"A container that was never ready, and a pod that is being deleted, get no snapshot.\n\n" +
			"You need the ClusterRole edit, because the request is an annotation of the pod.",
		Example: "  kubectl coredump snapshot checkout-0 -n shop\n" +
			"  kubectl coredump snapshot deployment/checkout -n shop --exact -o json\n" +
			"  kubectl coredump snapshot checkout-0 -n shop -c app --when-unready",
		Args:              cli.OneArgument,
		ValidArgsFunction: cluster.Complete(a, cluster.PodNames),
		PreRunE:           o.validate,
		RunE:              cluster.Run(a, o.run),
	}
	f := cmd.Flags()
	o.filter.AddSelector(f)
	o.output.AddFlags(cmd)
	f.StringVarP(&o.container, "container", "c", "", "container of the pod; required if it has several and no default")
	f.BoolVar(&o.whenUnready, "when-unready", false, "take the snapshot when the container stops being ready")
	f.BoolVar(&o.exact, "exact", false, "get an exact core at any size, and wait for it; stops the process for "+exactPause)
	f.DurationVar(&o.timeout, "timeout", time.Minute, "withdraw the request if there is no result after this time; 0 for no limit, which is the default of --when-unready")
	return cmd
}

func (o *options) validate(cmd *cobra.Command, _ []string) error {
	if o.timeout < 0 {
		return cli.Usagef("--timeout must not be negative")
	}
	if o.exact && o.whenUnready {
		return cli.Usagef("--exact cannot be combined with --when-unready, because the liveness probe could fail during the pause")
	}
	if o.whenUnready && !cmd.Flags().Changed("timeout") {
		o.timeout = 0
	}
	return nil
}

// run requests a snapshot of a pod, prints the stacks, and what became of the core.
func (o *options) run(ctx context.Context, s *cluster.Session, args []string) error {
	t, err := s.Resolve(ctx, s.Namespace, o.filter, args...)
	if err != nil {
		return err
	}
	if t.Crash != "" {
		return cli.Usagef("invalid name %q: specify a running pod or a workload, not a crash", args[0])
	}
	if err := s.RequirePermissions(ctx, s.Namespace, cluster.PatchPodPermission, cluster.ListPermission); err != nil {
		return err
	}
	pod, err := o.selectPod(ctx, s, t)
	if err != nil {
		return s.OrUnknownName(ctx, t, err)
	}
	r, err := newRequest(ctx, s, pod, o)
	if err != nil {
		return s.OrUnknownName(ctx, t, err)
	}
	c, err := r.wait(ctx, o.timeout)
	r.end(ctx)
	if err != nil {
		return err
	}
	if o.output.Objects() {
		return o.output.Print(s.App.Out, cluster.RecordOfCrash(r.reportCore(ctx, c, o.timeout)).PodCrash)
	}
	if err := s.App.Print(func(w io.Writer) { info.DescribeSnapshot(w, s.App, c) }); err != nil {
		return err
	}
	r.reportCore(ctx, c, o.timeout)
	return nil
}
