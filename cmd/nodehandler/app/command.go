// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package app implements the program nodehandler. It only reads the flags, and connects the
// packages of pkg/node:
//
//	run.go                     puts the node handler together; start reading there
//	crashes.go                 builds the parts that need the spool, and then runs them
//	files.go                   builds the source of the files in the dump directory
//	options.go, validation.go  the flags, which set the options of the packages
//	pods.go, spool.go          create the clients that identify pods, and open the spool
//	process.go                 prepares the process
//
// install.go and the packages uninstall, importer and check are separate commands.
package app

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"
	logsapi "k8s.io/component-base/logs/api/v1"
	_ "k8s.io/component-base/logs/json/register" // --logging-format=json
	"k8s.io/component-base/version/verflag"

	"example.io/coredump/cmd/nodehandler/check"
	"example.io/coredump/cmd/nodehandler/importer"
	"example.io/coredump/cmd/nodehandler/uninstall"
	"example.io/coredump/pkg/util/help"
	"example.io/coredump/pkg/util/version"
)

const long = `nodehandler captures the core dumps of a node, identifies their pods, and uploads the dumps to the object store.

Dumps wait in DIRECTORY, on the disk of the node, until the store has confirmed their upload. Failed uploads are
retried without a limit, even after a restart. Only one node handler at a time can use a directory.

Capture modes:
  pipe    The kernel passes dumps to corepipe, a small program on the host, even while nodehandler is not running.
  socket  The kernel sends dumps to nodehandler. This requires Linux 6.17.
  file    Pods write core files to DIRECTORY.
  none    nodehandler captures no cores, and records only exits.

The modes pipe and socket change the host's core_pattern; "nodehandler uninstall" restores it. The
other modes change no kernel setting.

Except in mode none, nodehandler also uploads and removes the core files that other programs write to
DIRECTORY/<namespace>/<pod>/<container>/, such as /var/coredump/shop/cart-1/app/core.13. If the namespace or the pod has
opted out, it removes them without an upload. It moves invalid files to DIRECTORY/.aside.

nodehandler exits with 0 after SIGTERM or SIGINT, and with 1 after an error.

docs/reference/capture.md has the exact rules, the probes and the memory use.`

const example = `  # Upload the core files in a directory to another directory.
  nodehandler --capture=file --store=file:///srv/dumps /var/coredump

  # Capture the crashes of all pods. This changes the core_pattern of the host.
  nodehandler --store=s3://dumps/prod /var/coredump`

// NewCommand returns the command. After ctx ends, it stops within some seconds after
// --shutdown-grace.
func NewCommand(ctx context.Context) *cobra.Command {
	o, flags := newOptions()
	cmd := &cobra.Command{
		Use:     "nodehandler --store=URL [flags] DIRECTORY",
		Short:   "Upload the core dumps of a node to the object store",
		Long:    long,
		Example: example,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 1 {
				return fmt.Errorf("got %d arguments: exactly one is required, the directory to watch", len(args))
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flag("version").Value.String() == "true" {
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s version %s\n", cmd.Name(), version.Get())
				return err
			}
			verflag.PrintAndExitIfRequested() // --version=raw
			if err := o.validate(args); err != nil {
				return err
			}
			if err := logsapi.ValidateAndApply(o.logs, nil); err != nil {
				return err
			}
			if err := o.run(ctx); err != nil && !errors.Is(err, context.Canceled) {
				return err
			}
			return nil
		},
	}
	cmd.CompletionOptions.DisableDefaultCmd = true // not useful in a pod
	cmd.AddCommand(newInstall(ctx), uninstall.NewCommand(ctx), importer.NewCommand(ctx), check.NewCommand(ctx))
	help.AddFlags(cmd, flags)
	return cmd
}
