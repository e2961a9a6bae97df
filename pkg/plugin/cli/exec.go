// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

// Program describes another program to run.
type Program struct {
	// Args are its name and its arguments.
	Args []string
	// In, Out and Err are its streams.
	In       io.Reader
	Out, Err io.Writer
	// Interactive programs handle Ctrl-C themselves. Only StopSignals end them.
	Interactive bool
}

// StopSignals returns the signals besides Ctrl-C that end the program after it has cleaned up.
// Closing a terminal sends SIGHUP, which nohup(1) ignores.
func StopSignals() []os.Signal {
	if signal.Ignored(syscall.SIGHUP) {
		return []os.Signal{syscall.SIGTERM}
	}
	return []os.Signal{syscall.SIGTERM, syscall.SIGHUP}
}

// stopTimeout is the time that a program has to end after SIGTERM. kubectl uses it to restore the
// terminal.
const stopTimeout = 5 * time.Second

// execute runs a program. It returns an *exec.ExitError if the program fails.
func execute(ctx context.Context, p Program) error {
	if p.Interactive {
		var stop context.CancelFunc
		ctx, stop = signal.NotifyContext(context.WithoutCancel(ctx), StopSignals()...)
		defer stop()
		// This process drops the signal. If it ignored the signal, the program would inherit that.
		interrupts := make(chan os.Signal, 1)
		signal.Notify(interrupts, os.Interrupt)
		defer signal.Stop(interrupts)
	}
	cmd := exec.CommandContext(ctx, p.Args[0], p.Args[1:]...)
	cmd.Stdin = p.In
	cmd.Stdout = p.Out
	cmd.Stderr = p.Err
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	cmd.WaitDelay = stopTimeout
	for _, e := range os.Environ() {
		// With debuginfod, the debugger would download files that a malicious core names.
		if !strings.HasPrefix(e, "DEBUGINFOD_URLS=") {
			cmd.Env = append(cmd.Env, e)
		}
	}
	err := cmd.Run()
	if errors.Is(err, exec.ErrNotFound) {
		return NotInstalled(p.Args[0])
	}
	return err
}

// NotInstalled returns the error for a missing program.
func NotInstalled(program string) error { return fmt.Errorf("%s is not installed", program) }

// RunDebugger runs a debugger. It returns an error if the debugger fails.
func (a *App) RunDebugger(ctx context.Context, p Program) error {
	p.In = a.In
	p.Out = a.Out
	p.Err = a.ErrOut
	err := a.Exec(ctx, p)
	var exit *exec.ExitError
	if errors.As(err, &exit) && exit.ExitCode() > 0 {
		return Exit(exit.ExitCode())
	}
	return err
}
