// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package status contains the command status, which says whether the installation works. nodes.go,
// api.go and gc.go each return a row of the report. Package triage decides whether a pod fails.
package status

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const long = `status checks the node handlers, the API server and gc, and quotes the reason of each problem. It
finds their namespace itself. It does not check notify, or the access of other users. It also prints
the tags of the images, and notes an unfinished rollout, which is not a failure.

It exits with 1 if coredump is not installed or still starting, no node works, a node handler on a
Ready node fails or cannot capture, or a list of records fails. It also does so if gc's newest Job
fails, or an hourly gc has not succeeded for six hours.

A node handler's warning counts for up to an hour, even after a repair. Delete its pod to clear it.
CoreDumpOtherHandler, CoreDumpFileQuarantined and CoreDumpFileIgnored are notes, not failures.

status needs the role view in all namespaces, and permission to get APIServices and list nodes.
Otherwise it exits with 3.`

// Command returns the command status.
func Command(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:               "status",
		Short:             "Check whether the installation works",
		Long:              long,
		Example:           "  kubectl coredump status",
		Args:              cobra.NoArgs,
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: cluster.Run(a, func(ctx context.Context, s *cluster.Session, _ []string) error {
			err := run(ctx, s.ForAnswer())
			if cli.ExitCode(ctx, err) == cli.ExitIncomplete { // without the advice to run status
				return cli.Errorf(cli.ExitIncomplete, "%w", err)
			}
			return err
		}),
	}
}

func run(ctx context.Context, s *cluster.Session) error {
	in, err := read(ctx, s)
	if err != nil {
		return err
	}
	api, err := in.checkAPI(ctx)
	if err != nil {
		return err
	}
	r := report{namespace: in.Namespace}
	store := in.checkStore(ctx)
	if len(store) > 0 && store[0].verdict == starting { // no list can succeed yet
		api.verdict = min(api.verdict, starting)
	}
	r.rows = slices.Concat(store, []row{in.checkNodes(ctx), api, in.checkGC(ctx)})
	r.footer = []string{in.describeImages(), in.describeRollouts(), s.Unread()}
	if err := ctx.Err(); err != nil {
		return err
	}
	switch err := s.App.Print(r.print); {
	case err != nil:
		return err
	case r.verdict() == ok:
		return nil
	case s.LacksPermission():
		return cli.Exit(cli.ExitForbidden)
	}
	return cli.Exit(cli.ExitOther)
}
