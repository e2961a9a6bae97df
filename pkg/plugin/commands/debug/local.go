// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/util/userpath"
)

const untrustedCore = "warning: a core can attack the debugger. For untrusted pods, use --debugger-image."

// openLocally runs the debugger on this machine.
func openLocally(ctx context.Context, d *dumpfiles.Downloader, dump *v1alpha1.CoreDump, o *options) error {
	files, err := o.sources.ProgramFiles(d, dump)
	if err != nil {
		return err
	}
	defer files.Close()
	if err := requireDebugger(dump, o.debugger); err != nil { // before any download
		return err
	}
	selection, err := ScriptOptions(ctx, d, dump, o.debugger, o.origin, WriteIn(files.Dir))
	if err != nil {
		return err
	}
	o.debuggerArgs = append(selection, o.debuggerArgs...)
	if !o.download {
		err := OpenRemotely(ctx, files, o.debugger, o.debuggerArgs, func(args []string) error { return o.runOnTerminal(ctx, files, args) })
		if !errors.Is(err, dumpfiles.ErrNeedsFile) {
			return err
		}
		fmt.Fprintln(d.App.ErrOut, cli.Message(err))
	}
	return openFile(ctx, files, o)
}

// runOnTerminal runs the command line of a debugger on this machine.
func (o *options) runOnTerminal(ctx context.Context, files *dumpfiles.ProgramFiles, args []string) error {
	files.SuggestSymbols(o.named)
	fmt.Fprintln(files.App.ErrOut, untrustedCore)
	return files.App.RunDebugger(ctx, cli.Program{Args: args, Interactive: true})
}

// openFile downloads the core and opens it in a debugger on this machine.
func openFile(ctx context.Context, files *dumpfiles.ProgramFiles, o *options) error {
	if o.debugger == "delve" { // it cannot start without the executable, and needs no other files
		files.CollectExecutable(ctx)
		files.Warn(files.App.ErrOut)
		if files.Executable == "" {
			return cmp.Or(ctx.Err(), cli.Usagef("delve requires the executable; specify it with --executable"))
		}
	}
	core, err := files.ToFile(ctx, files.Dump, o.dir)
	if err == nil {
		core, err = userpath.Abs(core)
	}
	if err != nil {
		return err
	}
	if len(files.Opened)+len(files.Missing) == 0 { // OpenRemotely may have collected them
		files.CollectForFile(ctx, core) // if the core cannot be read, the debugger reports the reason
		files.Warn(files.App.ErrOut)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	root := ""
	args := o.debuggerArgs
	if len(files.Opened)+len(files.Missing) > 0 { // without a root, debuggers choose files by their paths
		root = files.Links
		args = append(dumpfiles.SearchOptions(o.debugger, root), args...)
	}
	args = commandLine(o.debugger, root, files.Executable, core, args)
	args[0] = dumpfiles.DebuggerProgram(files.Dump, args[0])
	return o.runOnTerminal(ctx, files, args)
}
