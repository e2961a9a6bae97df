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

This command uploads the core files in a directory, such as /var/coredump/shop/cart-1/app/core.13. It changes no kernel
setting:

  nodehandler --capture=file --store=s3://dumps/prod /var/coredump

Dumps wait in DIRECTORY, on the disk of the node, until the store has confirmed their upload. Failed uploads are
retried without a limit. Dumps from before the start of the program are uploaded, too.

Capture modes:
  pipe    The kernel passes dumps to corepipe, a small program on the host, even while nodehandler is not running.
  socket  The kernel sends dumps to nodehandler. This requires Linux 6.17.
  file    Pods write core files to DIRECTORY. The kernel settings stay unchanged.
  none    nodehandler captures no cores, and records only exits. The kernel settings stay unchanged.

The modes pipe and socket change the host's core_pattern; "nodehandler uninstall" restores it. To capture dumps
before nodehandler first runs on a node, use "nodehandler install".

In these modes, a process with a hard limit of 0 for cores (ulimit -c 0) gets a record without a core. So does a program
that sets its own soft limit to 0. A limit does not count if nodehandler itself has it, or if the pod has the annotation
coredump.example.io/capture=enabled.

Except in mode none, nodehandler uploads and removes the core files that other programs write to DIRECTORY. These are
the files below <namespace>/<pod>/<container>/ that have a name beginning with "core" and contain a core, and all files
that match --core-name-template. For the latter, the flags --default-namespace, --default-pod and --default-container
replace missing parts of the path. If a pod of the namespace mounts a claim at DIRECTORY, the name "unknown" replaces
a pod or a container that is still missing or invalid. Files compressed with gzip or zstd are uploaded unchanged.
A file is uploaded when no process has it open for writing, and it either has the complete size of the core or has not
changed for --settle. Files that match the template but are not cores are moved to DIRECTORY/.aside. Links, FIFOs,
devices and all other files are ignored. If the namespace or the pod in the path of a dump has opted out, the dump is
removed without an upload. Only one node handler at a time can use a directory.

In mode file, a core directly in DIRECTORY is an unidentified dump if a pod had mounted all of DIRECTORY as a writable
hostPath within a minute of its last change. If such a pod has opted out, the core is moved to DIRECTORY/.aside.

In mode file, if all users can write to DIRECTORY, nodehandler copies its permissions to directories that root owns with
0755: at its start to each empty <namespace>/<pod>/<container>, and at any time to <namespace> and
<namespace>/<pod>/<container> if the namespace has a pod on this node. With COREDUMP_NODE_SETUP=true in its environment,
it first gives DIRECTORY the mode 1777. It then also reports a core_pattern outside DIRECTORY.

Stack traces: while the kernel writes a core, the program corestack reads the stacks from the memory
of the process. If the dump is dropped, the process is held for them for at most one second. If the
core is large, exceeds a limit, lacks space or omits unused memory, they can add up to ten seconds.
Processes of pods that opted out are not read. If corestack is missing on the host, the stacks are
found after the capture.

Unused memory: in the modes pipe and socket, memory that a process has only reserved needs no disk
space and little time, and debuggers read zeros there. Only the first 2 TiB of partly used mappings
are searched, and pages in files of hugetlbfs count as used. A core omits at most the 8,192 largest
unused ranges of at least 1 MiB. The others count for --max-size, and make uploads and downloads longer.
Cores of 32-bit programs keep the layout of the kernel, so they can lack their stacks if they are
truncated.

Modules: --store-modules stores each file once for each namespace and build ID, and again after a
week so that gc keeps it. It omits data files, files on volumes with their own file
system, and the files of unidentified dumps. A node uploads up to 4 GiB for each namespace in an hour,
and a file counts as at least 1 MiB. The executable and the files on the stacks come first.
The files of a crash are uploaded for at most five minutes, with retries during an outage, and
the files of at most 32 crashes wait. The next crash stores the rest. A file without a build ID is
stored under its SHA-256. The upload of the core waits at most ten seconds for these digests.

Probes:
  /startupz  succeeds after the first scan of DIRECTORY, or while another node handler still uses it, so that an update with maxSurge can finish.
  /livez     succeeds while scans and uploads make progress.
  /readyz    fails with the reason if a component or the last upload has failed, the store has failed its check, or the pods of the node cannot be listed. Dumps are still captured. In mode none, it also fails without the container runtime.

To check the store, the node writes the object _node/write-test: at its start, after a failed
upload, and after about a day without an upload. It repeats a failed check at least every minute,
or every five minutes after a denial. A store that is full or limits the rate of requests passes. So
does a store that forbids or fails to replace the object, but accepts a new one below _node/.

nodehandler exits with 0 after SIGTERM or SIGINT, and with 1 after an error.

Memory: 40 MiB, plus the memory of each active worker. A worker needs 6 MiB for each of --compression-workers, and
the memory of an upload (see docs/reference/store-url.md), plus 25%. With the defaults and S3, this is less than 80 MiB
for one large core and 190 MiB for four. To limit memory, reduce --workers.
--store-modules and --direct-upload each need the memory of one more worker.`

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
