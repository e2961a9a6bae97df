// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package compare

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"example.io/coredump/pkg/apis/coredump/v1alpha1"
	"example.io/coredump/pkg/crash"
	"example.io/coredump/pkg/plugin/cli"
	"example.io/coredump/pkg/plugin/cluster"
	"example.io/coredump/pkg/plugin/commands/debug"
	"example.io/coredump/pkg/plugin/dumpfiles"
	"example.io/coredump/pkg/plugin/variables"
	"example.io/coredump/pkg/util/userpath"
)

// readVariables reads the variables of crashes of the same program. gdb reads the cores from the
// server, one after the other, so that all use the same files of the program.
func readVariables(ctx context.Context, s *cluster.Session, dumps []v1alpha1.CoreDump, o *options) (crashes []*variables.Values, err error) {
	d := &dumpfiles.Downloader{Session: s}
	files, err := d.NewProgramFiles(&dumps[0])
	if err != nil {
		return nil, err
	}
	defer files.Close()
	script := filepath.Join(files.Dir, "compare.py")
	if err := os.WriteFile(script, []byte(variables.Script), 0o600); err != nil {
		return nil, err
	}
	files.Sysroot = o.sysroot
	if o.executable != "" {
		if files.Executable, err = userpath.Abs(o.executable); err != nil { // an absolute path does not begin with a dash
			return nil, err
		}
	}
	for i := range dumps {
		files.Dump = &dumps[i]
		origin := crash.OriginOf(dumps[i].Status.Summary)
		selection, err := debug.ScriptOptions(ctx, files.Downloader, files.Dump, "gdb", origin, debug.WriteIn(files.Dir))
		if err != nil {
			return nil, err
		}
		args := append(selection, "-batch", "-iex", "set script-extension strict", "-x", script)
		err = debug.OpenRemotely(ctx, files, "gdb", args, func(commandLine []string) error {
			c, err := runScript(ctx, s.App, commandLine)
			crashes = append(crashes, c)
			return err
		})
		if errors.Is(err, debug.ErrNoXML) {
			return nil, fmt.Errorf("%w. Install a gdb with XML, for example the package gdb of your Linux distribution", debug.ErrNoXML)
		}
		if errors.Is(err, debug.ErrNoSockets) {
			return nil, fmt.Errorf("compare needs WSL (Windows Subsystem for Linux), because %w. Run it there, with the plugin for Linux", debug.ErrNoSockets)
		}
		if errors.Is(err, dumpfiles.ErrNeedsFile) {
			return nil, fmt.Errorf("%s cannot be compared: %w\nTo download and open it, run kubectl coredump debug %s %s",
				dumps[i].Name, err, dumps[i].Name, s.App.Scope(s.Namespace))
		}
		if err != nil {
			return nil, fmt.Errorf("compare %s: %w", dumps[i].Name, err)
		}
	}
	return crashes, nil
}

// runScript runs gdb with variables.Script, and returns the crash that it prints.
func runScript(ctx context.Context, a *cli.App, commandLine []string) (*variables.Values, error) {
	var output, problems bytes.Buffer
	err := a.Exec(ctx, cli.Program{
		Args: commandLine,
		In:   strings.NewReader(""),
		Out:  &limitedWriter{&output, variables.MaxOutput},
		Err:  &limitedWriter{&problems, variables.MaxOutput},
	})
	if strings.Contains(problems.String(), "not supported in this copy of GDB") {
		return nil, errors.New("this gdb does not support Python. Install the complete one, for example the package gdb instead of gdb-minimal")
	}
	if err != nil && !errors.As(err, new(*exec.ExitError)) {
		return nil, err
	}
	c, err := variables.ParseValues(output.Bytes())
	if errors.Is(err, variables.ErrNoVariables) {
		return nil, fmt.Errorf("%w. %s", err, findDebugInformation)
	}
	if lines := strings.Split(strings.TrimSpace(problems.String()), "\n"); err != nil && lines[0] != "" {
		return nil, fmt.Errorf("%w: %s", err, cli.Line(lines[len(lines)-1]))
	}
	return c, err
}

// findDebugInformation explains how to get the debug information of a stripped program.
const findDebugInformation = "Specify the executable as it was before strip with --executable, or set DEBUGINFOD_URLS to a server " +
	"with its debug information.\nThe cluster can store the programs of later crashes, if their images contain debug information: " +
	"an administrator enables this with the label coredump.example.io/store-modules=enabled of the namespace"

// limitedWriter returns an error after a number of bytes.
type limitedWriter struct {
	out  io.Writer
	left int
}

func (l *limitedWriter) Write(b []byte) (int, error) {
	if l.left -= len(b); l.left < 0 {
		return 0, errors.New("gdb has printed too much")
	}
	return l.out.Write(b)
}
