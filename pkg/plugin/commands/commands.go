// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package commands contains the root command of kubectl coredump, the plugin that explains crashes.
// Each command has a package below this one, with its flags (options), its description (Command),
// what it does (run), and its tests. The tests of this package concern several commands.
package commands

import (
	"github.com/spf13/cobra"
	_ "k8s.io/client-go/plugin/pkg/client/auth"
	cliflag "k8s.io/component-base/cli/flag"
	"k8s.io/klog/v2"

	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/commands/admin"
	"example.io/coredump/pkg/plugin/commands/compare"
	"example.io/coredump/pkg/plugin/commands/debug"
	"example.io/coredump/pkg/plugin/commands/download"
	"example.io/coredump/pkg/plugin/commands/gate"
	"example.io/coredump/pkg/plugin/commands/info"
	"example.io/coredump/pkg/plugin/commands/list"
	"example.io/coredump/pkg/plugin/commands/logs"
	"example.io/coredump/pkg/plugin/commands/notify"
	"example.io/coredump/pkg/plugin/commands/report"
	"example.io/coredump/pkg/plugin/commands/snapshot"
	"example.io/coredump/pkg/plugin/commands/status"
	"example.io/coredump/pkg/plugin/commands/ui"
	"example.io/coredump/pkg/plugin/commands/version"
	"example.io/coredump/pkg/util/help"
	build "example.io/coredump/pkg/util/version"
)

const long = `kubectl coredump shows what fails in a namespace, and why a pod has crashed: by an error that it has logged, an
exception, an OOM kill, a failed probe or a signal. It also downloads core dumps and opens them in a debugger.

Begin with info. For what fails now, it needs only the role view, and nothing installed in the cluster. Once coredump is
installed there, you can also read the crashes of deleted pods. To download or debug a core, you need the ClusterRole
coredump-downloader. You never need access to a node.

` + cluster.NameForms + `

With -v=LEVEL, a command also prints the log of its Kubernetes client. -v=6 shows each request.

Exit codes:
  0    success
  1    another error; see the message
  2    invalid command line
  3    a permission is missing or your login has expired; see the message
  4    the crash, dump or log does not exist, or is not uploaded yet; for gate: there is no pod of the new version
  5    the server is unreachable or the connection failed; run the same command to resume; for admin: gc has not finished
  6    the dump in the object store is damaged or has changed; the download is deleted
  7    the disk is full; free some space and run the same command to resume
  8    for gate: the new version has a new crash
  130  interrupted; run the same command to resume

debug returns the exit code of the debugger.`

const example = `  # Show what fails now, each cause before its consequences
  kubectl coredump info -n shop

  # Explain the newest crash of a workload
  kubectl coredump info deployment/checkout -n shop

  # Open its core dump in gdb
  kubectl coredump debug deployment/checkout -n shop`

// Command returns the command line of the program.
func Command(a *cli.App) *cobra.Command {
	cmd := &cobra.Command{
		Use:           "coredump",
		Short:         "Show why pods fail, and debug their core dumps",
		Long:          long,
		Example:       example,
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
	addGroup(cmd, "Basic Commands:", info.Command(a), list.Command(a), logs.Command(a), report.Command(a), ui.Command(a))
	addGroup(cmd, "Debugging Commands:", compare.Command(a), debug.Command(a), download.Command(a), snapshot.Command(a))
	addGroup(cmd, "Rollout and Alerting Commands:", gate.Command(a), notify.Command(a))
	addGroup(cmd, "Other Commands:", admin.Command(a), help.Options(), status.Command(a), version.Command(a))
	help.AddFlags(cmd, cliflag.NamedFlagSets{})
	return cmd
}

// addGroup adds commands that the help lists below a title, in alphabetical order.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, command := range commands {
		command.GroupID = title
		addVerbosity(command)
		root.AddCommand(command)
	}
}

// addVerbosity adds the flag -v of kubectl, which the help of the root describes once. The root
// cannot have the flag, because its -v prints the version.
func addVerbosity(command *cobra.Command) {
	command.Flags().FuncP("v", "v", "level of the log of the Kubernetes client", func(level string) error {
		klog.ClearLogger()
		return new(klog.Level).Set(level)
	})
	command.Flags().Lookup("v").Hidden = true
	for _, sub := range command.Commands() {
		addVerbosity(sub)
	}
}
