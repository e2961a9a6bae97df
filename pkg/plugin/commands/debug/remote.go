// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package debug

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"

	"example.io/coredump/pkg/corefile"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/plugin/fetch"
	"example.io/coredump/pkg/plugin/gdbremote"
)

// ErrNoSockets is wrapped by the error of OpenRemotely on Windows.
var ErrNoSockets = errors.New("debuggers on Windows do not support Unix sockets")

// reportingReader prints errors, because a debugger reports them as missing memory.
type reportingReader struct {
	*fetch.Reader
	out io.Writer
}

func (r *reportingReader) ReadAt(b []byte, offset int64) (int, error) {
	n, err := r.Reader.ReadAt(b, offset)
	if err != nil && err != io.EOF && !errors.Is(err, context.Canceled) {
		fmt.Fprintln(r.out, "error: failed to read the core: "+cli.Message(err))
	}
	return n, err
}

// OpenRemotely calls run with the command line of a debugger that reads the core of files.Dump from
// the server. The command line contains args. It returns ErrNeedsFile if this is not possible.
func OpenRemotely(ctx context.Context, files *dumpfiles.ProgramFiles, debugger string, args []string, run func(commandLine []string) error) error {
	if files.App.System == "windows" {
		return fmt.Errorf("%w, because %w", dumpfiles.ErrNeedsFile, ErrNoSockets)
	}
	// An interactive debugger continues after Ctrl-C, which cancels ctx.
	session, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	detach := context.AfterFunc(ctx, end)
	defer detach()
	threadNames := startThreadNames(session, files)
	r, err := files.OpenRemote(session, files.Dump, &fetch.Meter{})
	if err != nil {
		return err
	}
	core, err := corefile.Open(&reportingReader{r, files.App.ErrOut}, files.Dump.Status.Size)
	if errors.Is(err, corefile.ErrNotCore) {
		return fmt.Errorf("%w: %w", dumpfiles.ErrNeedsFile, err)
	}
	if err != nil {
		return files.Explain(ctx, err, "", false)
	}
	program := dumpfiles.DebuggerProgram(files.Dump, debugger)
	path, err := exec.LookPath(program)
	if err != nil { // before the download of the files
		return cli.NotInstalled(debugger)
	}
	if debugger == "gdb" && lacksXML(ctx, path) {
		return fmt.Errorf("%w, because %w", dumpfiles.ErrNeedsFile, ErrNoXML)
	}
	found := files.CollectFor(session, core)
	files.Warn(files.App.ErrOut)
	process, err := gdbremote.NewProcess(core, found, threadNames())
	if err != nil {
		return fmt.Errorf("%w: %w", dumpfiles.ErrNeedsFile, err)
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	socket := filepath.Join(files.Dir, "gdb.socket") // only accessible to the user
	stop, err := gdbremote.Listen(socket, process)
	if err != nil {
		return err
	}
	defer stop()
	defer end() // before stop, which waits for the last request
	detach()
	defer onInterrupt(r.Interrupt)()
	commandLine := remoteCommandLine(debugger, files.Links, socket, files.Executable, args)
	commandLine[0] = program
	return run(commandLine)
}

// onInterrupt calls f for each Ctrl-C until stop is called. A debugger can only interrupt a command
// when its current request has been answered.
func onInterrupt(f func()) (stop func()) {
	interrupts := make(chan os.Signal, 1)
	signal.Notify(interrupts, os.Interrupt)
	go func() {
		for range interrupts {
			f()
		}
	}()
	return func() { signal.Stop(interrupts); close(interrupts) }
}
