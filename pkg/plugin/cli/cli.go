// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

// Package cli contains what the commands of the plugin need to talk to the user: streams, exit
// codes, output formats, arguments, progress, and other programs.
package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"
	"k8s.io/cli-runtime/pkg/genericclioptions"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"example.io/coredump/pkg/util/help"
)

// App is the plugin with its dependencies, which tests replace.
type App struct {
	genericiooptions.IOStreams
	Config *genericclioptions.ConfigFlags
	// System is the operating system, as in runtime.GOOS.
	System string
	// Now returns the local time. Compare the times of a cluster with cluster.Session.Now instead.
	Now func() time.Time
	// TerminalWidth returns the width of the terminal that w writes to, or 0 if w is not a
	// terminal.
	TerminalWidth func(w io.Writer) int
	// Interactive is true if In and Out are terminals, so that the user can answer a question.
	Interactive bool
	// Exec runs another program. Its error may be an *exec.ExitError.
	Exec func(ctx context.Context, p Program) error
	// PollInterval is the time between requests while the plugin waits for a change.
	PollInterval time.Duration
	// ProgramCache is the directory that keeps downloaded executables and libraries. If it is "",
	// they are not kept.
	ProgramCache string
}

// New returns the plugin with the streams and programs of the machine.
func New() *App {
	config := genericclioptions.NewConfigFlags(true)
	config.CacheDir = nil // removes the flag: the plugin does not use the cache of kubectl
	return &App{
		In: os.Stdin, Out: os.Stdout, ErrOut: os.Stderr,
		Config:        config,
		System:        runtime.GOOS,
		Now:           time.Now,
		TerminalWidth: help.Columns,
		Interactive:   term.IsTerminal(int(os.Stdin.Fd())) && term.IsTerminal(int(os.Stdout.Fd())),
		Exec:          execute,
		PollInterval:  5 * time.Second,
		ProgramCache:  programCache(),
	}
}

// programCache returns the default of App.ProgramCache, which is "" for a user without a home.
func programCache() string {
	dir, err := os.UserCacheDir()
	if err != nil {
		return ""
	}
	return filepath.Join(dir, "kubectl-coredump", "programs")
}

// Run executes a command line, prints its error, and returns the exit code.
func (a *App) Run(ctx context.Context, cmd *cobra.Command, args []string) int {
	cmd.SetIn(a.In)
	cmd.SetOut(a.Out)
	cmd.SetErr(a.ErrOut)
	cmd.SetArgs(args)
	parsed := false
	cmd.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
		parsed = true
		return expandPaths(cmd.Flags())
	}
	selected, err := cmd.ExecuteContextC(ctx)
	if err != nil && !parsed {
		err = Usagef("%w", err)
	}
	code := a.PrintError(ctx, err)
	if code == ExitUsage {
		fmt.Fprintf(a.ErrOut, "See %s --help.\n", selected.CommandPath())
	}
	return code
}
