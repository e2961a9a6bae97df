// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package download contains the command download, which downloads dumps.
package download

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/plugin/fetch"
)

const long = `download downloads a core dump, a heap dump or a collected file, and verifies its SHA-256.

To resume an interrupted download, run the same command again. The downloaded part is in a .part
file. Delete it to start again. If the pod has a newer dump by then, specify the name of the dump.
Downloads to standard output, and dumps that are not stored as zstd, cannot be resumed.

download checks the free disk space first, and deletes a file with a wrong checksum. Each request
asks for at most 16 MiB, and for less on a slow link, so the --request-timeout of kube-apiserver
does not matter.

Cores are named <container>-<executable>-<id>.core, and the others <container>-<id>-<file>. Cores and
heap dumps are decompressed, and a heap dump gets the extension .hprof or .heapsnapshot. Only you
can read the files, and they never replace other files.

Pages of zeros take no disk space on Linux, but can take space on macOS and Windows. On Windows,
download does not check the free space first, and does not notice another download of the same dump.
The files there get the permissions of their directory, so others may be able to read them.

For a pod, a workload or a crash group, download selects the newest dump. If the newest crash has no
core, it prefers a core of the same crash group and image. --latest selects dumps only by time.
Collected files come after all cores and heap dumps. You can also specify several names of crashes.
download then saves those that have a dump. If others have none, it names them, and exits with 4.
Without --latest, it skips the probable death tests of a pod that has another crash by a signal.
Large cores are available some time after the crash. With --wait, download waits for the upload, and
exits with 4 if there is no core.

With --minimal, download saves only the parts of the core that a debugger needs for stack traces:
some MiB, which fit into a ticket. The rest of the memory is missing in the file, and debuggers
report that: gdb warns that a segment extends past its end.

With --with-programs, download also saves what an editor or a debugger needs to open a core:
  CORE.files/executable   the program
  CORE.files/sysroot/     its libraries, with separate debug information in usr/lib/debug/.build-id
These are real files, so you can pack them with tar for another machine. Each run replaces
CORE.files, but does not download a finished core again. --wait also waits for the programs, until
a minute after the upload of the core. With --minimal, expect only the stacks, and only in gdb.

download finds these files as debug does, and takes --executable, --sysroot and --symbol-path. A
file that it finds on your machine must have the build ID or the SHA-256 of the crash. If the dump
has neither for a file, download takes that file from --sysroot, and warns. It names missing files,
and saves an empty library in their place, so that debuggers do not use a file of your machine.
If a file is missing for lack of space, as in $TMPDIR, download exits with 7 and keeps CORE.files.

A core contains the memory of the process, including its secrets. In a minimal core, the values of
environment variables and of arguments such as --name=value are asterisks. Its stacks and the other
arguments can still contain secrets.`

// options are the flags of the command download.
type options struct {
	filter      cluster.Filter
	output      string
	minimal     bool
	programs    bool
	sources     dumpfiles.Sources
	fetch       fetch.Options
	wait        bool
	waitTimeout time.Duration
}

// Command returns the command download.
func Command(a *cli.App) *cobra.Command {
	o := &options{}
	cmd := &cobra.Command{
		Use:   "download NAME...",
		Short: "Download core dumps",
		Long:  long + "\n\n" + cluster.NamesHelp,
		Example: "  kubectl coredump download checkout.app.20261121t041500z-0123456789 -n shop\n" +
			"  kubectl coredump download checkout -n shop -c app --latest=3 -o cores\n" +
			"  kubectl coredump download checkout -n shop --with-programs --symbol-path=build\n" +
			"  kubectl coredump download group/checkout-0123456789 -n shop\n" +
			"  kubectl coredump download checkout -n shop -o - | sha256sum",
		Args: checkArguments,
		ValidArgsFunction: func(cmd *cobra.Command, args []string, prefix string) ([]string, cobra.ShellCompDirective) {
			if o.wait {
				return cluster.Complete(a, cluster.WithGroups(cluster.CrashNames))(cmd, args, prefix)
			}
			return cluster.Complete(a, cluster.WithGroups(cluster.DumpNames))(cmd, args, prefix)
		},
		PreRunE: o.validate,
		RunE:    cluster.Run(a, o.run),
	}
	f := cmd.Flags()
	o.filter.AddFlags(f)
	f.IntVar(&o.filter.Latest, "latest", 1, "number of dumps to download, newest first; 0 for all")
	f.StringVarP(&o.output, "output", "o", ".",
		"directory for the files, which is created if necessary; - writes a single core to standard output")
	f.BoolVar(&o.fetch.KeepCompressed, "keep-compressed", false,
		"keep the compressed file .core.zst, which zstd -d decompresses")
	f.BoolVar(&o.minimal, "minimal", false, "save only the parts that stack traces need")
	f.BoolVar(&o.programs, "with-programs", false, "also save the executable and the libraries of a core, for an editor")
	o.sources.AddFlags(f)
	f.IntVar(&o.fetch.Workers, "parallel", 4, "number of parallel requests")
	f.DurationVar(&o.fetch.RetryTimeout, "stall-timeout", 5*time.Minute, "exit if no data arrives for this time")
	f.BoolVar(&o.wait, "wait", false, "wait until the core is uploaded")
	f.DurationVar(&o.waitTimeout, "wait-timeout", 0, "exit if --wait takes longer than this; 0 for no limit")
	_ = cmd.MarkFlagDirname("output")
	return cmd
}

// checkArguments accepts one argument of any form, or several names of dumps.
func checkArguments(cmd *cobra.Command, args []string) error {
	if len(args) <= 1 {
		return cli.OneArgument(cmd, args)
	}
	isOther := func(name string) bool { return cluster.CrashName(name) == "" }
	if i := slices.IndexFunc(args, isOther); i >= 0 {
		return cli.Usagef("specify one pod, crash group or workload, or several dumps as POD.CONTAINER.ID, not %q", args[i])
	}
	return nil
}

func (o *options) validate(cmd *cobra.Command, _ []string) error {
	o.filter.LikeNewest = !cmd.Flags().Changed("latest")
	noPlainFile := o.output == "-" || o.fetch.KeepCompressed
	hasSources := o.sources.Executable != "" || o.sources.Sysroot != "" || len(o.sources.SymbolPaths) > 0
	switch {
	case o.output == "":
		return cli.Usagef("--output must be a directory, or - for standard output")
	case o.filter.Latest < 0:
		return cli.Usagef("--latest must be 0 or more")
	case o.fetch.Workers < 1 || o.fetch.Workers > 64:
		return cli.Usagef("--parallel must be between 1 and 64")
	case o.minimal && noPlainFile:
		return cli.Usagef("--minimal requires a directory, and cannot be combined with --keep-compressed")
	case o.programs && noPlainFile:
		return cli.Usagef("--with-programs requires a directory, and cannot be combined with --keep-compressed")
	case hasSources && !o.programs:
		return cli.Usagef("--executable, --sysroot and --symbol-path require --with-programs")
	case o.sources.Executable != "" && !dumpfiles.IsRegular(o.sources.Executable):
		return cli.Usagef("--executable must be an existing file, not %q", o.sources.Executable)
	case o.fetch.RetryTimeout <= 0:
		return cli.Usagef("--stall-timeout must be more than 0s")
	case o.waitTimeout < 0 || o.waitTimeout > 0 && !o.wait:
		return cli.Usagef("--wait-timeout requires --wait, and must not be negative")
	}
	return nil
}

// find returns the dumps that at most one argument and the flags select.
func (o *options) find(ctx context.Context, s *cluster.Session, args ...string) ([]v1alpha1.CoreDump, error) {
	t, err := s.Resolve(ctx, s.Namespace, o.filter, args...)
	if err != nil {
		return nil, err
	}
	t.OnlyCores = o.minimal
	t.Waited = o.wait
	if o.wait {
		if err := waitForCores(ctx, s, t, o.waitTimeout); err != nil {
			return nil, err
		}
	}
	return s.FindDownloads(ctx, t)
}

// findAll returns the dumps that the arguments select. Of several names, it reports those without a
// dump on standard error, and counts them in missing.
func (o *options) findAll(ctx context.Context, s *cluster.Session, args []string) (
	dumps []v1alpha1.CoreDump, missing int, err error,
) {
	if len(args) <= 1 {
		dumps, err = o.find(ctx, s, args...)
		return dumps, 0, err
	}
	o.filter.Brief = true
	for _, name := range args {
		switch named, err := o.find(ctx, s, name); {
		case err == nil:
			dumps = append(dumps, named...)
		case cli.ExitCode(ctx, err) == cli.ExitNotFound && o.output != "-":
			s.App.PrintError(ctx, err)
			missing++
		default:
			return nil, 0, err
		}
	}
	return dumps, missing, nil
}

// run downloads the selected dumps. It fails at the end if one of several names has none.
func (o *options) run(ctx context.Context, s *cluster.Session, args []string) error {
	dumps, missing, err := o.findAll(ctx, s, args)
	if len(dumps) > 0 && err == nil {
		err = o.download(ctx, s, dumps)
	}
	if missing > 0 && err == nil {
		return cli.NotFoundf("found no dump for %d of %d names", missing, len(args))
	}
	return err
}

// download saves at least one dump in a directory, or writes one dump to standard output.
func (o *options) download(ctx context.Context, s *cluster.Session, dumps []v1alpha1.CoreDump) error {
	d := &dumpfiles.Downloader{Session: s, Options: o.fetch}
	if o.output == "-" {
		if len(dumps) != 1 {
			return cli.Usagef("--output=- requires a single dump, and %d match", len(dumps))
		}
		s.WarnAboutCore(&dumps[0].Status)
		nameHeapDump(ctx, s, dumps)
		err := d.ToStream(ctx, &dumps[0], s.App.Out)
		if err == nil && isCore(dumps[0]) {
			fmt.Fprintln(s.App.ErrOut, editorHint)
		}
		return err
	}
	for i := range dumps {
		if err := o.save(ctx, d, &dumps[i]); err != nil {
			return err
		}
	}
	if i := slices.IndexFunc(dumps, isCore); i >= 0 && !o.programs {
		fmt.Fprintf(s.App.ErrOut, "To open it with its executable and libraries, run kubectl coredump debug %s %s\n%s\n",
			dumps[i].Name, s.App.Scope(s.Namespace), editorHint)
	}
	nameHeapDump(ctx, s, dumps)
	return nil
}

const editorHint = "For an editor, download it to a directory with --with-programs."

func isCore(d v1alpha1.CoreDump) bool { return d.Spec.DumpKind() == v1alpha1.KindCore }

// save downloads a dump to the directory and prints its path. It then saves the programs of a core.
func (o *options) save(ctx context.Context, d *dumpfiles.Downloader, dump *v1alpha1.CoreDump) (err error) {
	withPrograms := o.programs && isCore(*dump)
	var files *dumpfiles.ProgramFiles
	if withPrograms || o.minimal {
		if files, err = o.sources.ProgramFiles(d, dump); err != nil {
			return err
		}
		defer files.Close()
		files.ForSharing = withPrograms
	}
	var path string
	if o.minimal {
		path, err = files.ToMinimalFile(ctx, o.output)
	} else {
		path, err = d.ToFile(ctx, dump, o.output)
	}
	if err != nil {
		return err
	}
	d.WarnAboutCore(&dump.Status)
	if _, err := fmt.Fprintln(d.App.Out, path); err != nil || !withPrograms {
		return err
	}
	var wait time.Duration
	if o.wait {
		wait = cmp.Or(o.waitTimeout, dumpfiles.ProgramsDelay)
	}
	return files.SavePrograms(ctx, path, wait)
}

// nameHeapDump says how to get the heap dump of the first crash, if the dumps are only cores.
func nameHeapDump(ctx context.Context, s *cluster.Session, dumps []v1alpha1.CoreDump) {
	if slices.ContainsFunc(dumps, func(d v1alpha1.CoreDump) bool { return crash.IsCompanion(&d.Spec) }) {
		return
	}
	if hint := s.HeapDumpHint(ctx, dumps[0].PodCrash()); hint != "" {
		fmt.Fprintln(s.App.ErrOut, strings.TrimSpace(hint))
	}
}
