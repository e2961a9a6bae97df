// Copyright The coredump authors.
// SPDX-License-Identifier: Apache-2.0

package released_test

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	apiserver "example.io/coredump/cmd/apiserver/app"
	gc "example.io/coredump/cmd/gc/app"
	nodehandler "example.io/coredump/cmd/nodehandler/app"
	"example.io/coredump/pkg/plugin/cli"
	plugin "example.io/coredump/pkg/plugin/commands"
	"example.io/coredump/test/released"
)

// TestFlagsOfReleasesExist compares the flags with those of the releases. The lists contain the
// kind of the value, as --help prints it.
func TestFlagsOfReleasesExist(t *testing.T) {
	var code int
	var flags []string
	for name, cmd := range map[string]*cobra.Command{
		"apiserver":        apiserver.NewCommand(t.Context()),
		"gc":               gc.New().Command(&code),
		"kubectl-coredump": plugin.Command(cli.New()),
		"nodehandler":      nodehandler.NewCommand(t.Context()),
	} {
		flags = append(flags, list(name, cmd)...)
	}
	released.CheckList(t, "flags.txt", flags)
}

// list returns the flags of a command and its subcommands, hidden ones too, such as
// "gc --max-age string".
func list(name string, cmd *cobra.Command) (flags []string) {
	add := func(f *pflag.Flag) {
		kind, _ := pflag.UnquoteUsage(f)
		if f.NoOptDefVal != "" {
			kind = "bool" // no value is required
		}
		flags = append(flags, strings.Join([]string{name, "--" + f.Name, kind}, " "))
	}
	cmd.LocalFlags().VisitAll(add)
	for _, sub := range cmd.Commands() {
		flags = append(flags, list(name+" "+sub.Name(), sub)...)
	}
	return flags
}
