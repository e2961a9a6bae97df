// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"

	"example.io/coredump/test/cluster"
)

// step is a command that the demo explains, prints and runs.
type step struct {
	sentence, command string
	// shows is a text that the output must contain. Until it does, the command is repeated, because
	// the parts of a crash arrive one after the other.
	shows string
	// needs is a program without which the step is skipped.
	needs    string
	exitCode int
}

// shell runs a command with the credentials of one user, and returns the error of exec.Cmd.Run.
type shell func(ctx context.Context, command string, out io.Writer) error

// newShell returns a shell in dir for a user of the cluster.
func newShell(system *cluster.System, user, dir string, groups ...string) (shell, error) {
	config, err := system.Cluster.Kubeconfig(user, groups...)
	return func(ctx context.Context, command string, out io.Writer) error {
		cmd := exec.CommandContext(ctx, "sh", "-c", command)
		cmd.Dir = dir
		cmd.Env = []string{"PATH=" + programDirs(system) + ":" + os.Getenv("PATH"), "KUBECONFIG=" + config,
			"HOME=" + system.Cluster.Dir, "TMPDIR=" + os.TempDir(), "LANG=C.UTF-8"}
		cmd.Stdout = out
		cmd.Stderr = out
		return cmd.Run()
	}, err
}

// programDirs returns the directories of kubectl and the plugin, for PATH.
func programDirs(system *cluster.System) string { return system.Cluster.Assets + ":" + system.Bin }

// show prints and runs steps until one fails.
func (sh shell) show(ctx context.Context, steps ...step) error {
	for _, s := range steps {
		if err := sh.showStep(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

func (sh shell) showStep(ctx context.Context, s step) error {
	say("%s\n$ %s", s.sentence, s.command)
	if _, err := exec.LookPath(s.needs); s.needs != "" && err != nil {
		fmt.Printf("Skipped, because %s is not installed.\n", s.needs)
		return nil
	}
	if s.shows == "" {
		return sh.run(ctx, s, os.Stdout) // tables then fit the terminal
	}
	attempts, cancel := context.WithTimeout(ctx, stageTime/4)
	defer cancel()
	out, err := sh.await(attempts, s)
	if err != nil && s.needs != "" && ctx.Err() == nil {
		fmt.Printf("Skipped, because it failed with the %s of this machine: %v\n", s.needs, err)
		return nil
	}
	fmt.Print(out)
	return err
}

// run runs the command of a step once, and checks its exit code.
func (sh shell) run(ctx context.Context, s step, out io.Writer) error {
	code := 0
	err := sh(ctx, s.command, out)
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		code = exit.ExitCode()
	} else if err != nil {
		return fmt.Errorf("%s: %w", s.command, err)
	}
	if code != s.exitCode {
		return fmt.Errorf("%s: exit code %d, want %d", s.command, code, s.exitCode)
	}
	return nil
}

// await repeats a step's command until it has the expected result, and returns the last output.
func (sh shell) await(ctx context.Context, s step) (string, error) {
	var out strings.Builder
	err := cluster.Poll(ctx, func(ctx context.Context) error {
		out.Reset()
		err := sh.run(ctx, s, &out)
		if !strings.Contains(out.String(), s.shows) {
			return fmt.Errorf("%s does not show %q:\n%s", s.command, s.shows, &out)
		}
		return err
	})
	return out.String(), err
}

// say prints a comment between the commands.
func say(format string, args ...any) { fmt.Printf("\n# "+format+"\n", args...) }
