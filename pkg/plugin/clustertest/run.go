// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package clustertest

import (
	"cmp"
	"context"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
	"unicode"

	"github.com/spf13/cobra"
	"k8s.io/cli-runtime/pkg/genericiooptions"

	"example.io/coredump/pkg/plugin/cli"
)

// App returns the plugin with the streams of the test.
func (c *Cluster) App() *cli.App {
	a := cli.New()
	a.IOStreams = genericiooptions.IOStreams{In: strings.NewReader(""), Out: &c.Out, ErrOut: &c.Err}
	if c.stdout != nil {
		a.Out = c.stdout
	}
	if a.Interactive = c.Keyboard != nil; a.Interactive {
		a.In = c.Keyboard
	}
	a.Now = func() time.Time { return Now.Add(c.Elapsed + c.ClockError) }
	a.TerminalWidth = func(io.Writer) int { return c.TerminalWidth }
	a.System = cmp.Or(c.System, a.System)
	a.Exec = c.Exec
	a.ProgramCache = c.ProgramCache
	a.PollInterval = 5 * time.Millisecond
	return a
}

// Run runs a command line in the namespace shop and returns its exit code.
func (c *Cluster) Run(args ...string) int {
	c.Helper()
	return c.RunIn(c.Context(), args...)
}

// RunIn is like Run. The end of ctx interrupts the command.
func (c *Cluster) RunIn(ctx context.Context, args ...string) int {
	c.Helper()
	c.Out.Reset()
	c.Err.Reset()
	a := c.App()
	return a.Run(ctx, Root(a, c.command), append([]string{"--server=" + c.HTTP.URL, "--namespace=shop"}, args...))
}

// Root returns a command line with the flags of kubectl and a command. A command with others below
// it has these flags.
func Root(a *cli.App, command func(*cli.App) *cobra.Command) *cobra.Command {
	cmd := command(a)
	if cmd.HasSubCommands() {
		return cmd
	}
	root := &cobra.Command{SilenceUsage: true, SilenceErrors: true}
	a.Config.AddFlags(root.PersistentFlags())
	root.AddCommand(cmd)
	return root
}

// Expect runs a command line, and checks its exit code and that its output contains all texts.
func (c *Cluster) Expect(code int, texts []string, args ...string) {
	c.Helper()
	got := c.Run(args...)
	output := c.Out.String() + c.Err.String()
	if got != code {
		c.Errorf("%v: exit code %d, want %d:\n%s", args, got, code, output)
	}
	for _, text := range texts {
		if !strings.Contains(output, text) {
			c.Errorf("%v: no %q in:\n%s", args, text, output)
		}
	}
	for _, r := range output {
		if r != '\n' && r != '\r' && r != '→' && (r < ' ' || r > '~') && !unicode.IsLetter(r) {
			c.Errorf("%v: %q is not safe for a terminal", args, output)
			return
		}
	}
}

// fullDisk is like /dev/full, which macOS lacks.
type fullDisk struct{}

func (fullDisk) Write([]byte) (int, error) {
	return 0, &os.PathError{Op: "write", Path: "/dev/stdout", Err: syscall.ENOSPC}
}

// ExpectFullDisk runs a command line that writes its output to a full disk, and checks that it
// fails: a script must not continue with a part of the output.
func (c *Cluster) ExpectFullDisk(args ...string) {
	c.Helper()
	c.stdout = fullDisk{}
	c.Expect(7, []string{"no space left"}, args...)
	c.stdout = nil
}

// Files returns the names of the files in the directory of the user.
func (c *Cluster) Files() []string {
	c.Helper()
	var names []string
	entries, err := os.ReadDir(c.Dir)
	if err != nil {
		c.Fatal(err)
	}
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// Read returns the content of a file.
func Read(t testing.TB, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return content
}
