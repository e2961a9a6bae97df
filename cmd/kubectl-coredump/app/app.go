// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package app puts the commands of kubectl coredump together, the kubectl plugin for core dumps.
// Each command has a package next to this one, with its flags (options), its description (Command),
// what it does (run), and its tests. The tests of this package concern several commands.
package app

import (
	"github.com/spf13/cobra"
	_ "k8s.io/client-go/plugin/pkg/client/auth" // the login methods of a kubeconfig
	cliflag "k8s.io/component-base/cli/flag"

	"example.io/coredump/cmd/kubectl-coredump/compare"
	"example.io/coredump/cmd/kubectl-coredump/debug"
	"example.io/coredump/cmd/kubectl-coredump/download"
	"example.io/coredump/cmd/kubectl-coredump/gate"
	"example.io/coredump/cmd/kubectl-coredump/info"
	"example.io/coredump/cmd/kubectl-coredump/list"
	"example.io/coredump/cmd/kubectl-coredump/logs"
	"example.io/coredump/cmd/kubectl-coredump/notify"
	"example.io/coredump/cmd/kubectl-coredump/report"
	"example.io/coredump/cmd/kubectl-coredump/snapshot"
	"example.io/coredump/cmd/kubectl-coredump/ui"
	"example.io/coredump/cmd/kubectl-coredump/version"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/util/help"
	build "example.io/coredump/pkg/util/version"
)

const long = `kubectl coredump shows why your pods crashed, downloads their core dumps and opens them in a debugger.

It needs no access to nodes, and also works after the pod has been deleted. To list crashes, you need the
ClusterRole coredump-viewer, which is part of view. To download them, you need coredump-downloader.

Most commands take a NAME: a pod, a crash, a crash group (group/NAME) or a workload (deployment/NAME). The
kind is optional; a name that is a pod means the pod. --selector selects pods by their labels instead.

Exit codes:
  0    success
  1    another error; see the message
  2    invalid command line
  3    a permission is missing or your login has expired; see the message
  4    the dump or log does not exist, or is not uploaded yet; for gate: there is no pod of the new version
  5    the server is unreachable or the connection failed; run the same command to resume
  6    the dump in the object store is damaged or has changed; the download is deleted
  7    the disk is full; free some space and run the same command to resume
  8    for gate: the new version has a new crash
  130  interrupted; run the same command to resume

debug returns the exit code of the debugger.`

// Command returns the command line of the program.
func Command(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:           "coredump",
		Short:         "List crashes, download and debug core dumps",
		Long:          long,
		Example:       "  kubectl coredump list -n shop\n  kubectl coredump debug checkout -n shop --executable=./checkout",
		Version:       build.Get(),
		SilenceUsage:  true,
		SilenceErrors: true,
		Annotations:   map[string]string{cobra.CommandDisplayNameAnnotation: "kubectl coredump"},
		Args:          cli.NoArguments,
		// kubectl completes plugins with kubectl_complete-coredump, which runs the hidden command
		// __complete.
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true},
		RunE: func(cmd *cobra.Command, _ []string) error {
			return cmd.Help()
		},
	}
	a.Config.AddFlags(cmd.PersistentFlags())
	cluster.CompleteFlags(a, cmd)
	for _, command := range []func(*cli.App) *cobra.Command{
		list.Command, info.Command, logs.Command, ui.Command, report.Command, download.Command,
		debug.Command, snapshot.Command, compare.Command, gate.Command, notify.Command, version.Command,
	} {
		cmd.AddCommand(command(a))
	}
	help.AddFlags(cmd, cliflag.NamedFlagSets{})
	return cmd
}
