// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"

	"example.io/coredump/cmd/kubectl-coredump/download"
	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/cli"
)

const untrustedCore = "warning: a core can attack the debugger. For untrusted pods, use --debugger-image."

// openLocally runs the debugger on this machine.
func openLocally(ctx context.Context, d *download.Downloader, dump *v1alpha1.CoreDump, o *options) error {
	if o.sysroot != "" {
		if _, err := os.ReadDir(o.sysroot); err != nil {
			fmt.Fprintf(d.App.ErrOut, "warning: --sysroot must be a directory with the files of the container: %v\n", err)
		}
	}
	if o.executable != "" {
		executable, err := filepath.Abs(o.executable) // an absolute path does not begin with a dash
		if err != nil {
			return err
		}
		if info, err := os.Stat(executable); err != nil {
			return cli.Usagef("--executable: %w", err)
		} else if info.IsDir() {
			fmt.Fprintf(d.App.ErrOut, "warning: --executable %s must be a file, not a directory\n", o.executable)
		}
		if s := dump.Status.Summary; s != nil && s.BuildID != "" {
			if id := download.BuildID(executable); id != "" && id != s.BuildID {
				fmt.Fprintf(d.App.ErrOut, "warning: %s is not the executable that crashed, so function names may be wrong (build ID %s instead of %s)\n",
					o.executable, id, cli.Line(s.BuildID))
			}
		}
		o.executable = executable
	}
	files, err := d.NewProgramFiles(dump)
	if err != nil {
		return err
	}
	defer files.Close()
	if err := files.AddSymbolPaths(o.symbolPaths); err != nil {
		return cli.Usagef("--symbol-path: %v", err)
	}
	files.Executable = o.executable
	files.Sysroot = o.sysroot
	selection, err := ScriptOptions(ctx, d, dump, o.debugger, o.origin, WriteIn(files.Dir))
	if err != nil {
		return err
	}
	o.debuggerArgs = append(selection, o.debuggerArgs...)
	if !o.download {
		err := OpenRemotely(ctx, files, o.debugger, o.debuggerArgs, func(args []string) error { return runOnTerminal(ctx, d.App, args) })
		if !errors.Is(err, download.ErrNeedsFile) {
			return err
		}
		fmt.Fprintln(d.App.ErrOut, cli.Message(err))
	}
	return openFile(ctx, files, o)
}

// runOnTerminal runs the command line of a debugger on this machine.
func runOnTerminal(ctx context.Context, a *cli.App, args []string) error {
	fmt.Fprintln(a.ErrOut, untrustedCore)
	return a.RunDebugger(ctx, cli.Program{Args: args, Interactive: true})
}

// programOfDebugger returns gdb-multiarch instead of gdb if the dump has another architecture than
// this machine. Debian's gdb does not support others.
func programOfDebugger(dump *v1alpha1.CoreDump, program string) string {
	if s := dump.Status.Summary; program == "gdb" && s != nil && s.Architecture != runtime.GOARCH {
		if _, err := exec.LookPath("gdb-multiarch"); err == nil {
			return "gdb-multiarch"
		}
	}
	return program
}

// openFile downloads the core and opens it in a debugger on this machine.
func openFile(ctx context.Context, files *download.ProgramFiles, o *options) error {
	if o.debugger == "delve" { // it cannot start without the executable, and needs no other files
		files.Collect(ctx, executableOf(files.Dump))
		files.Warn(files.App.ErrOut)
		if files.Executable == "" {
			return cmp.Or(ctx.Err(), cli.Usagef("delve requires the executable; specify it with --executable"))
		}
	}
	core, err := files.ToFile(ctx, files.Dump, o.dir)
	if err == nil {
		core, err = filepath.Abs(core)
	}
	if err != nil {
		return err
	}
	if len(files.Opened)+len(files.Missing) == 0 { // OpenRemotely may have collected them
		collectForFile(ctx, files, core)
		files.Warn(files.App.ErrOut)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	root := ""
	args := o.debuggerArgs
	if len(files.Opened)+len(files.Missing) > 0 { // without a root, debuggers choose files by their paths
		root = files.Links
		args = append(searchOptions(o.debugger, root), args...)
	}
	args = commandLine(o.debugger, root, files.Executable, core, args)
	args[0] = programOfDebugger(files.Dump, args[0])
	return runOnTerminal(ctx, files.App, args)
}

// executableOf returns what the record of a dump contains about the executable.
func executableOf(dump *v1alpha1.CoreDump) corefile.CrashInfo {
	m := corefile.Module{Path: dump.Spec.Process.Executable}
	if s := dump.Status.Summary; s != nil {
		m.BuildID = s.BuildID
	}
	return corefile.CrashInfo{Executable: m.Path, Modules: []corefile.Module{m}}
}

// collectForFile collects the files of a downloaded core. It does nothing if the core cannot be
// read: the debugger reports the reason.
func collectForFile(ctx context.Context, files *download.ProgramFiles, path string) {
	f, err := os.Open(path)
	if err != nil {
		return
	}
	defer f.Close()
	if core, err := corefile.Open(f, files.Dump.Status.Size); err == nil {
		files.CollectFor(ctx, core)
	}
}
