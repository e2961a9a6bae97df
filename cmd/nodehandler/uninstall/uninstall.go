// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package uninstall implements the command nodehandler uninstall.
package uninstall

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/node/dumpdir"
	"example.io/coredump/pkg/node/linux/osthread"
	"example.io/coredump/pkg/node/setup"
)

const long = `uninstall restores the kernel settings of the host from before nodehandler ran with --capture=pipe or socket, and
removes corepipe and corestack. It also restores the core_pattern that the init container node-setup has replaced for
--capture=file. It waits until nodehandler has stopped. It can be repeated after an interruption.

Example:
  nodehandler uninstall /var/coredump

It keeps the dumps in DIRECTORY that are not uploaded yet, unless --purge is set, and prints their number.`

// options contains the flags.
type options struct {
	// hostDir and socket are paths on the host.
	hostDir, socket string
	procSys         string
	// hostRoot is the path of the host's root directory in this container.
	hostRoot    string
	purge, wait bool
	// awaitDaemonSet has the form NAMESPACE/NAME. It replaces the uninstallation.
	awaitDaemonSet string
	timeout        time.Duration
}

// initContainer is the init container that runs this command in the manifests.
const initContainer = "uninstall"

// kept is the prefix of the lines that describe what remains on the host.
const kept = "Kept "

// NewCommand returns the command that restores the original state of the host. With --wait, the
// command blocks until ctx ends.
func NewCommand(ctx context.Context) *cobra.Command {
	o := options{}
	cmd := &cobra.Command{
		Use:   "uninstall [flags] DIRECTORY",
		Short: "Restore the kernel settings of the host",
		Long:  long,
		Args: func(_ *cobra.Command, args []string) error {
			if (o.wait || o.awaitDaemonSet != "") != (len(args) == 0) || len(args) > 1 {
				return errors.New("exactly one argument is required, the directory for dumps; with --wait or --await-daemonset, no arguments are allowed")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if o.wait {
				<-ctx.Done()
				return nil
			}
			if o.awaitDaemonSet != "" {
				u, err := newUninstallation(o.awaitDaemonSet)
				if err != nil {
					return err
				}
				return u.await(ctx, o.timeout, cmd.OutOrStdout())
			}
			return o.run(ctx, cmd.OutOrStdout(), args[0])
		},
	}
	fs := cmd.Flags()
	fs.StringVar(&o.hostDir, "host-dir", "/opt/coredump", "The --host-dir that nodehandler ran with. corepipe and corestack are removed from it.")
	fs.StringVar(&o.procSys, "proc-sys", "/proc/sys", "Path at which the host's /proc/sys is mounted writable, for changes of core_pattern.")
	fs.StringVar(&o.socket, "core-socket", "/run/coredump/core.sock", "The --core-socket that nodehandler ran with, which is removed. "+
		"Its directory also contains the core_pattern that node-setup has saved.")
	fs.StringVar(&o.hostRoot, "host-root", "/", "Directory below which DIRECTORY, --host-dir and --core-socket are mounted. Mount their parent directories, so that they can be removed.")
	fs.BoolVar(&o.wait, "wait", false, "Only wait for SIGTERM. A DaemonSet needs such a container if it runs uninstall in an init container.")
	fs.StringVar(&o.awaitDaemonSet, "await-daemonset", "", "Only wait until the DaemonSet NAMESPACE/NAME, which runs uninstall in an init container, has restored all nodes, and print the results.")
	fs.DurationVar(&o.timeout, "timeout", 4*time.Minute, "Maximum time to wait with --await-daemonset.")
	fs.BoolVar(&o.purge, "purge", false, "Also remove dumps that are not uploaded, and quarantined files.")
	return cmd
}

func (o *options) run(ctx context.Context, out io.Writer, dir string) error {
	dumpDir := filepath.Join(o.hostRoot, dir)
	if err := dumpdir.AwaitUnlocked(ctx, dumpDir); err != nil {
		return err
	}
	settings := setup.Settings{
		Dir: filepath.Join(o.hostRoot, o.hostDir), HostDir: o.hostDir, Socket: o.socket, ProcSys: o.procSys, Namespaces: osthread.HostNamespaces(),
	}
	report, err := settings.Uninstall()
	if err != nil {
		return err
	}
	for _, sysctl := range setup.Sysctls {
		if value, ok := report.Written[sysctl]; ok {
			fmt.Fprintf(out, "Restored %s to %q\n", sysctl, value)
		}
	}
	// After a change from mode file to another one, the original pattern is that of node-setup.
	if err := o.restoreFilePattern(out, dir); err != nil {
		return err
	}
	socket := filepath.Join(o.hostRoot, o.socket)
	if err := removeEmpty(socket, filepath.Dir(socket)); err != nil {
		return err
	}
	left, err := removeSpools(dumpDir, o.purge)
	if err != nil {
		return err
	}
	for _, what := range []string{"dumps", "crash records"} {
		if n := left[what]; n > 0 {
			fmt.Fprintf(out, kept+"%d %s in %s: start nodehandler again to upload them, or remove them with --purge\n", n, what, dir)
		}
	}
	for _, d := range []string{o.hostDir, dir} {
		if err := o.printRemaining(out, d); err != nil {
			return err
		}
	}
	return nil
}
