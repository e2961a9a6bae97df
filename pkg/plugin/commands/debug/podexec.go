// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/pflag"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/dumpfiles"
)

// rootPlaceholder stands for the root directory of the crashed image in arguments of findRoot.
const rootPlaceholder = "@ROOT@"

// findRoot is a script that finds the root directory of the crashed image, replaces @ROOT@ in its
// arguments, and executes them.
//
// The kernel lets a process read the environment and the root of another process of the same user
// that has no additional capabilities (ptrace(2), "Ptrace access mode checking",
// PTRACE_MODE_READ). It denies this if the user cannot read the program of that process, or if a
// security module forbids it. Yama does not, because it only restricts attaching.
const findRoot = `root=/target
if [ ! -e "$root" ]; then
  root=
  for e in /proc/[0-9]*/environ; do
    if tr '\0' '\n' <"$e" | grep -q '^COREDUMP_DEBUG_TARGET=1$'; then root=${e%/environ}/root; fi
  done 2>/dev/null
  if [ -z "$root" ]; then
    echo "error: the kernel denies access to the files of the crashed image; use --image-access=image" >&2
    exit 1
  fi
fi
n=$#
while [ "$n" -gt 0 ]; do
  a=$1; shift
  case $a in *@ROOT@*) a=${a%%@ROOT@*}$root${a#*@ROOT@};; esac
  set -- "$@" "$a"; n=$((n-1))
done
exec "$@"`

// execCommand returns the command line that runs a debugger in the pod.
func execCommand(d *dumpfiles.Downloader, pod string, debugger []string) []string {
	cmd := kubectl(d, "exec", "-i", "-n", d.Namespace, pod, "-c", debugContainer)
	if d.App.TerminalWidth(d.App.Out) > 0 {
		cmd = append(cmd, "-t")
	}
	return append(append(cmd, "--", "sh", "-c", findRoot, "sh"), debugger...)
}

var errPodClosed = errors.New("the debug pod stopped reading before it had the whole core")

// copyCore downloads the core into the pod and verifies the copy.
func copyCore(ctx context.Context, d *dumpfiles.Downloader, dump *v1alpha1.CoreDump, pod string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r, w := io.Pipe()
	downloaded := make(chan error, 1)
	go func() {
		err := d.ToStream(ctx, dump, w)
		_ = w.CloseWithError(err) // io.EOF for nil
		downloaded <- err
	}()
	err := writeInPod(ctx, d, pod, coreFile, r)
	_ = r.CloseWithError(errPodClosed)
	if e := <-downloaded; e != nil && !errors.Is(e, errPodClosed) { // the download failed first
		err = e
	}
	if err != nil {
		return err
	}
	var sum strings.Builder
	sha256sum := kubectl(d, "exec", "-n", d.Namespace, pod, "-c", debugContainer, "--", "sha256sum", coreFile)
	if err := d.App.Exec(ctx, cli.Program{Args: sha256sum, Out: &sum, Err: d.App.ErrOut}); err != nil {
		return err
	}
	if got, _, _ := strings.Cut(sum.String(), " "); got != dump.Status.SHA256 {
		return fmt.Errorf("the copy is damaged, run the same command again: its SHA-256 is %.64q", got)
	}
	return nil
}

// writeInPod creates a file in the pod. Its path must be safe for a shell.
func writeInPod(ctx context.Context, d *dumpfiles.Downloader, pod, file string, content io.Reader) error {
	cat := kubectl(d, "exec", "-i", "-n", d.Namespace, pod, "-c", debugContainer, "--", "sh", "-c", "cat >"+file)
	return d.App.Exec(ctx, cli.Program{Args: cat, In: content, Out: d.App.ErrOut, Err: d.App.ErrOut})
}

// kubectl returns a command line of kubectl for the same cluster and user.
func kubectl(d *dumpfiles.Downloader, args ...string) []string {
	cmd := []string{"kubectl"}
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	d.App.Config.AddFlags(flags)
	flags.VisitAll(func(f *pflag.Flag) {
		values := []string{f.Value.String()}
		if list, ok := f.Value.(pflag.SliceValue); ok {
			values = list.GetSlice()
		}
		for _, v := range values {
			if v != "" && v != "false" && f.Name != "namespace" && f.Name != "request-timeout" {
				cmd = append(cmd, "--"+f.Name+"="+v)
			}
		}
	})
	return append(cmd, args...)
}
