// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package admin contains the commands with which an administrator runs gc. Each verb has a file,
// which turns its arguments into an operation. The other files are shared:
//
//	confirm.go   shows a dry run, and asks
//	job.go       creates and deletes the Job
//	follow.go    waits for the end of its container
//	log.go       copies its log
//	outcome.go   turns its result into an exit code
//	others.go    finds other runs of gc
//
// The commands decide from gc's exit code and its result (package gcresult), never from its log.
package admin

import (
	"github.com/spf13/cobra"

	"example.io/coredump/pkg/plugin/cli"
)

const long = `admin lists, holds, restores and removes the data in the object store. Each command runs a Job from gc's
CronJob, copies its log, and ends with its result. That also works while the CronJob is suspended.

list and hold never ask. The other commands show a dry run, and then ask. --dry-run stops before the question, and --yes
skips both. The dry run of prune or restore can print a code. --confirm=CODE also skips both, and confirms what that dry
run has shown. --yes confirms no code. Without a terminal, one of these flags is required.

admin finds gc's namespace itself, for which you need permission to get APIServices. In that namespace, you must be able
to list CronJobs and pods, to read logs, and to create and delete Jobs.

If the pod cannot start, admin prints the reason, and waits. Ctrl-C and SIGTERM delete the Job with its pod. If the
plugin is killed, the Job stays, and can still run.

The exit code is 1 if you answer no, or if gc refuses the command or a part of it. It is 2 for an invalid command line,
3 for a missing permission, and 4 if delete finds nothing. It is 5 if the Job ends in another way, for example because
the store is unavailable.`

// Command returns the command admin.
func Command(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "admin",
		Short: "List, hold, restore and remove stored data",
		Long:  long,
		Example: "  kubectl coredump admin list\n" +
			"  kubectl coredump admin hold shop\n" +
			"  kubectl coredump admin delete deployment/pay -n shop",
		Args: cli.NoArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	cmd.AddCommand(deleteCommand(a), eraseCommand(a), holdCommand(a), listCommand(a), pruneCommand(a),
		releaseCommand(a), restoreCommand(a))
	return cmd
}
