// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package status contains the command status, which says whether the installation works. nodes.go,
// api.go and gc.go each return a row of the report. Package now decides whether a pod fails.
package status

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
)

const long = `status checks the node handlers, the API server and gc, and quotes the reason of each problem. It is for
administrators, and works while the coredump API is unavailable. It finds the namespace of the installation itself.

status exits with 1 in these cases:
  - coredump is not installed, or no node works.
  - A node handler on a Ready node fails, cannot be created, or reports that it cannot capture.
  - A list of records fails, or the store of quickStart is not ready.
  - The newest Job of gc has failed or cannot start.
  - An hourly gc has not succeeded for six hours.

It only mentions nodes that are down or have no node handler, and pods that are starting while others work. A node's
Event counts until its pod is replaced, but at most for an hour, and for 16 minutes if it is about free space. status
does not check notify, or the access of other users.

status gets the APIService, and lists the nodes and the Events of the namespace default. In the namespace of the
installation, it needs the role view. Without the APIService, it lists the DaemonSets of all namespaces. If a permission
is missing, it exits with 3.`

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
	r.rows = slices.Concat(in.checkStore(ctx), []row{in.checkNodes(ctx), api, in.checkGC(ctx)})
	r.unread = s.Unread()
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
