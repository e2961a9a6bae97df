// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	_ "embed"
	"fmt"
	"regexp"
	"strconv"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/crash/text"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/plugin/symbolize"
)

// These scripts define the function select, for gdb and for delve.
var (
	//go:embed origin.py
	gdbScript string
	//go:embed origin.star
	delveScript string
)

// maxPlaces is the number of frames that a debugger searches for. It can lack the first ones, for
// example a function that has ended with a jump.
const maxPlaces = 3

// setupOption matches the arguments of gdb that select its interface or its sources, and run no
// commands. The value of directoryOption is the next argument.
var (
	setupOption     = regexp.MustCompile(`^--?(tui|q|quiet|(i|interpreter)=\w+|(d|directory)=.*)$`)
	directoryOption = regexp.MustCompile(`^--?(d|directory)$`)
)

// canRunCommands reports whether the arguments of a debugger can be those of a script.
func canRunCommands(args []string) bool {
	for i := 0; i < len(args); i++ {
		if directoryOption.MatchString(args[i]) {
			i++
		} else if !setupOption.MatchString(args[i]) {
			return true
		}
	}
	return false
}

// findOrigin prints the thread and the frame with the probable bug, and sets o.named. It returns
// them if the debugger opens there. It returns the zero value for a script, which expects the frame
// that the debugger selects. It adds the functions of the user's symbols to the dump's summary.
func (o *options) findOrigin(ctx context.Context, d *dumpfiles.Downloader, dump *v1alpha1.CoreDump) crash.Origin {
	w := d.App.ErrOut
	c := dump.PodCrash().DeepCopy()
	paths := o.sources.SymbolPaths
	if o.sources.Executable != "" {
		paths = append([]string{o.sources.Executable}, paths...)
	}
	// In a stripped program, only the names show which functions report the error. openLocally
	// reports the files that are missing.
	if resolver, err := symbolize.OpenPaths(d.NewFinder(), paths); err == nil && o.image == "" {
		defer resolver.Close()
		resolver.Crash(ctx, c)
	}
	dump.Status.Summary = c.Status.Summary
	origin := crash.OriginOf(c.Status.Summary)
	o.named = origin
	isScript := canRunCommands(o.debuggerArgs)
	if len(origin.Frames) > 0 {
		thread := fmt.Sprintf("the thread with ID %d", origin.Thread)
		if origin.Goroutine != 0 {
			thread = fmt.Sprintf("goroutine %d", origin.Goroutine)
		}
		fmt.Fprintf(w, "Look first at %s, in %s.\n", cli.Line(text.Frame(&origin.Frames[0])), thread)
		if isScript && o.debugger != "lldb" {
			fmt.Fprintln(w, "With these arguments, the debugger opens at the innermost frame. To begin at that function, pipe the commands into debug.")
		}
	}
	if isScript {
		return crash.Origin{}
	}
	return origin
}

// gdbOrigin returns the options with which gdb selects an origin after it has opened the core.
func gdbOrigin(origin crash.Origin) []string {
	if origin.Thread == 0 {
		return nil
	}
	if origin.Goroutine != 0 { // gdb knows only threads
		origin.Frames = nil
	}
	script := fmt.Sprintf("%sselect(%d, %s)", gdbScript, origin.Thread, places(origin))
	return []string{"-ex", python(script)}
}

// delveOrigin is like gdbOrigin, for delve.
func delveOrigin(origin crash.Origin, write WriteFunc) ([]string, error) {
	if origin.Thread == 0 {
		return nil, nil
	}
	script, err := write("origin.star", delveScript+"select("+places(origin)+")\n")
	if err != nil {
		return nil, err
	}
	commands := fmt.Sprintf("thread %d\n", origin.Thread)
	if origin.Goroutine != 0 {
		commands = fmt.Sprintf("goroutine %d\n", origin.Goroutine)
	}
	file, err := write("init", commands+"source "+script+"\n")
	return []string{"--init", file}, err
}

// places returns the addresses and lines of the first frames as a list for the scripts. It contains
// only numbers, because a pod controls the texts of its records.
func places(origin crash.Origin) string {
	var pairs []string
	for _, f := range origin.Frames[:min(len(origin.Frames), maxPlaces)] {
		if address, err := strconv.ParseUint(f.Address, 0, 64); err == nil {
			pairs = append(pairs, fmt.Sprintf("(%d, %d)", address, f.Line))
		}
	}
	return list(pairs)
}
