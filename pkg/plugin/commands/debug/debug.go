// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package debug contains the command debug, which opens a dump in a debugger, on this machine or in
// a pod.
package debug

import (
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	corev1 "k8s.io/api/core/v1"
	metav1validation "k8s.io/apimachinery/pkg/apis/meta/v1/validation"
	"k8s.io/apimachinery/pkg/util/validation/field"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/stacktrace"
)

// options are the arguments of the command debug.
type options struct {
	names        []string // the arguments before --
	filter       cluster.Filter
	debugger     string
	debuggerArgs []string
	named        crash.Origin // that info names
	origin       crash.Origin // at which the debugger opens
	// To debug on this machine.
	anyDebugger bool // no flag and no argument is meant for a certain debugger
	sources     dumpfiles.Sources
	download    bool
	dir         string
	// To debug in the cluster.
	image            string // contains the debugger
	program          string // path of the executable in the crashed image
	imageAccess      string // such as accessAuto
	holdCommand      []string
	pullSecrets      []string
	labels           map[string]string
	requests, limits map[string]string
	resources        corev1.ResourceRequirements // of the debugger, with the defaults
	wait             time.Duration
}

// The ways in which the debugger accesses the crashed image.
const (
	accessAuto    = "auto"
	accessImage   = "image"   // as a volume
	accessProcess = "process" // as a second container
)

const long = `debug opens a core dump in a debugger, on your machine or in the cluster. gdb and delve open
at the thread and the function with the probable bug, so that "print" shows its variables. For that,
gdb needs Python. Only delve can open a goroutine that waits. debug also prints the thread and the
function, so that you can select them in lldb.

Arguments after -- go to the debugger. It then opens at the innermost frame of the thread that
received the last signal, unless the only arguments are -tui, -quiet, --interpreter=NAME, or -d or
--directory with a directory of the sources. Commands on standard input begin at the function.

The default debugger is gdb. If your machine has only lldb, debug uses that, unless you specify
--debugger, --debugger-image or arguments after --.

By default, the debugger runs on your machine and reads only the parts of the core that it needs. It
uses the executable and the libraries with the build IDs of the crash. debug searches for them in
--symbol-path, at their paths on your machine, also below --sysroot, on the servers in
DEBUGINFOD_URLS, and in the cluster, if the node handler has stored them. The debug information of
stripped files comes from --symbol-path, from these servers, or last from the cluster, which has the
debug files of the image that the node has used.
--executable specifies the executable; debug warns if its build ID differs.

A file without a build ID comes from the cluster or from its path on your machine, and must have the
SHA-256 that the node has saved. A file in --sysroot is preferred, and is not checked.

Programs from the cluster stay in kubectl-coredump/programs below your cache directory, which is
$XDG_CACHE_HOME or ~/.cache on Linux. Each run removes those that are older than a week or exceed
2 GiB in total. You can delete the directory at any time.

The session continues after an interruption of the network or of the servers, and leaves no part of
the core on your disk. "info threads" in gdb and "thread list" in lldb print the names of the threads.

gdb starts without startup files and scripts. With Python, it loads the printers of libstdc++ that
are installed with it. For a crash in Rust, it also loads those of a toolchain of rustup, preferably
stable, or else those of rust-gdb. In the callers of a Go function, variables that were in registers
are "<optimized out>". For that, gdb reads the stacks of all threads at its start.

On Debian and Ubuntu, dumps of another architecture need gdb-multiarch. delve reads commands from
standard input, or on your machine also from a file (-- --init FILE), and settings from its
config.yml. It shows Go code, but no C libraries. If it finds no source, as after go build
-trimpath, enter "config substitute-path MODULE-PATH DIRECTORY".

In a stripped Go program, gdb prints only addresses; info has the names. In code without unwind
tables, gdb can print "corrupt stack?" after the last frame of info, even if the stack is intact.

With --download, debug downloads the whole core to --dir first. This is necessary for delve, for a
gdb without XML support, on Windows, and for cores that are stored with gzip. debug then does it
without the flag. delve requires the executable.

With --debugger-image, debug starts a pod in the namespace of the dump. The pod contains the image
of the crashed container, so the executable and its libraries are the ones that crashed. The pod is
deleted when the debugger ends, or after 8 hours. You need permissions to create, get and delete
pods, and to create pods/exec.

--image-access selects how the debugger accesses the crashed image:
  image    as a read-only volume; none of its programs run
  process  as a second container that sleeps
  auto     image if the cluster supports it, otherwise process

The debugger image must contain the debugger, sh, cat, sleep and sha256sum; for
--image-access=process also tr and grep. If the crashed image has no sleep, like distroless images,
"process" adds one to its container. For that, the debugger image also needs uname and chmod.

The access "image" needs Kubernetes 1.35 and a runtime with image volumes, such as containerd 2.1.
With "process", the user of the pod must be able to read the program of --hold-command, and no
security module may deny access to /proc/PID/root. Files that only root can read are never
accessible.

The pod complies with the Pod Security level restricted, has no token, and receives the core through
exec. It prefers the node of the crash, which has the image. It runs as user 65532. If the cluster
refuses that user, as OpenShift does, debug lets the cluster assign one. The pod never runs as root.

Its containers have a read-only root file system. The debugger can write a copy of the core and a
further GiB to /tmp. The pod gets no labels of the crashed pod, because a Service would select it.

A malicious core can attack the debugger. Debug cores of untrusted processes in the cluster.`

const whichCore = `debug opens the newest core. If the newest crash has none, it prefers a core of the same crash group
and image.`

// Command returns the command debug.
func Command(a *cli.App) *cobra.Command {
	o := &options{filter: cluster.Filter{Latest: 1, OnlyCores: true, LikeNewest: true}}
	cmd := &cobra.Command{
		Use:   "debug NAME [-- DEBUGGER-ARGUMENTS]",
		Short: "Open a core dump in a debugger",
		Long:  long + "\n\n" + cluster.NamesHelp + "\n\n" + whichCore,
		Example: "  kubectl coredump debug checkout -n shop --executable=./checkout\n" +
			"  kubectl coredump debug checkout -n shop -- --interpreter=mi\n" +
			"  kubectl coredump debug deployment/checkout -n shop -- -batch -ex bt\n" +
			"  kubectl coredump debug checkout -n shop --debugger-image=example.com/gdb \\\n" +
			"    -- -batch -ex 'thread apply all bt'",
		ValidArgsFunction: cluster.Complete(a, cluster.WithGroups(cluster.DumpNames)),
		Args: func(cmd *cobra.Command, args []string) error {
			o.names = args
			if dash := cmd.ArgsLenAtDash(); dash >= 0 {
				o.names = args[:dash]
				o.debuggerArgs = args[dash:]
			}
			return cli.OneArgument(cmd, o.names)
		},
		PreRunE: o.validate,
		RunE:    cluster.Run(a, o.run),
	}
	f := cmd.Flags()
	o.filter.AddFlags(f)
	f.StringVar(&o.debugger, "debugger", "gdb", "gdb, lldb or delve (also dlv)")
	o.sources.AddFlags(f)
	f.BoolVar(&o.download, "download", false, "download the whole core before the debugger starts")
	f.StringVar(&o.dir, "dir", ".", "download the core to this directory; implies --download")
	f.StringVar(&o.image, "debugger-image", os.Getenv("COREDUMP_DEBUGGER_IMAGE"),
		"debug in the cluster with this image, which contains the debugger. The default is $COREDUMP_DEBUGGER_IMAGE")
	f.Lookup("debugger-image").DefValue = ""
	f.StringVar(&o.program, "program", "",
		"path of the executable in the crashed image, if the dump does not name it")
	f.StringVar(&o.imageAccess, "image-access", accessAuto, "how the debugger gets the files of the crashed image: from a volume (image), from a second container (process), or from a volume if possible (auto)")
	f.StringSliceVar(&o.holdCommand, "hold-command", defaultHoldCommand,
		"with --image-access=process: command that keeps a container with the crashed image running")
	f.StringSliceVar(&o.pullSecrets, "image-pull-secret", nil,
		"additional Secrets to pull images; the crashed pod's Secrets are always used while it exists")
	f.StringToStringVar(&o.labels, "labels", nil,
		"additional labels of the debug pod as `key=value`, such as team=shop, if an admission policy requires them")
	f.StringToStringVar(&o.requests, "requests", nil,
		"requests of the debug pod as `resource=quantity`, such as memory=1Gi. The default is cpu=100m,memory=256Mi; 0 removes a request")
	f.StringToStringVar(&o.limits, "limits", nil,
		"limits of the debug pod as `resource=quantity`, such as memory=16Gi for a large program. The default is cpu=2,memory=4Gi; 0 removes a limit")
	f.DurationVar(&o.wait, "wait", 5*time.Minute, "maximum time to wait until the debug pod runs")
	cli.LimitFlag(cmd, "debugger", append(cli.SortedKeys(debuggers), "dlv"))
	cli.LimitFlag(cmd, "image-access", []string{accessAuto, accessImage, accessProcess})
	return cmd
}

func (o *options) validate(cmd *cobra.Command, _ []string) (err error) {
	if o.sources.Executable != "" && o.image != "" {
		return cli.Usagef("specify --executable to debug on your machine, or --debugger-image to debug in the cluster, not both")
	}
	if len(o.sources.SymbolPaths) > 0 && o.image != "" {
		return cli.Usagef("specify --symbol-path to debug on your machine, or --debugger-image to debug in the cluster, not both")
	}
	if o.wait <= 0 {
		return cli.Usagef("--wait must be more than 0s")
	}
	if o.dir == "" && o.image == "" {
		return cli.Usagef("--dir must be a directory, not empty")
	}
	if invalid := metav1validation.ValidateLabels(o.labels, field.NewPath("--labels")); len(invalid) > 0 {
		return cli.Usagef("%w", invalid[0])
	}
	if o.debugger == "dlv" {
		o.debugger = "delve"
	}
	o.anyDebugger = o.image == "" && !cmd.Flags().Changed("debugger") && len(o.debuggerArgs) == 0
	o.download = o.download || o.debugger == "delve" || cmd.Flags().Changed("dir")
	o.resources, err = podResources(o.requests, o.limits)
	return err
}

// run opens the dump that the arguments select.
func (o *options) run(ctx context.Context, s *cluster.Session, _ []string) error {
	t, err := s.Resolve(ctx, s.Namespace, o.filter, o.names...)
	if err != nil {
		return err
	}
	dumps, err := s.FindDownloads(ctx, t)
	if err != nil {
		return err
	}
	s.WarnAboutCore(&dumps[0].Status)
	o.selectDebugger(s.App.ErrOut, &dumps[0])
	d := &dumpfiles.Downloader{Session: s}
	o.origin = o.findOrigin(ctx, d, &dumps[0])
	if o.image != "" {
		return openInPod(ctx, d, &dumps[0], o)
	}
	return openLocally(ctx, d, &dumps[0], o)
}

// IsGo reports whether a crashed process has Go functions on its stacks. If a program was built
// before Go 1.20 and has much debug information, the language of its functions is C in the record.
func IsGo(s *v1alpha1.CrashSummary) bool {
	goCode := func(f v1alpha1.CrashFrame) bool {
		return f.Language == string(stacktrace.Go) || strings.HasPrefix(f.Function, "runtime.goexit")
	}
	return s != nil && (slices.ContainsFunc(s.Frames, goCode) || slices.ContainsFunc(s.Stacks, func(t v1alpha1.ThreadStack) bool {
		return slices.ContainsFunc(t.Frames, goCode)
	}))
}
